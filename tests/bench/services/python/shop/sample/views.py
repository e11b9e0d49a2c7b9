from rest_framework import decorators, exceptions, viewsets
from rest_framework.request import Request
from rest_framework.response import Response

from shop.cache import locks

from .models import Sample
from .serializers import ReservationSerializer, SampleSerializer


class SampleViewSet(viewsets.ModelViewSet):
    queryset = Sample.objects.all()
    serializer_class = SampleSerializer

    @decorators.action(detail=True, methods=["post"])
    def reserve(self, request: Request, pk: str) -> Response:
        reservation = ReservationSerializer(data=request.data)
        reservation.is_valid(raise_exception=True)

        with locks.exclusive(f"sample:{pk}"):
            record = self.get_object()
            record.quantity -= reservation.validated_data["quantity"]
            if record.quantity < 0:
                raise exceptions.ValidationError("not enough in stock")
            record.save()
        return Response(SampleSerializer(record).data)
