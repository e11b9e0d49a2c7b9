from rest_framework import serializers

from .models import Sample


class SampleSerializer(serializers.ModelSerializer):
    class Meta:
        model = Sample
        fields = ["id", "name", "quantity", "price", "updated_at"]


class ReservationSerializer(serializers.Serializer):
    quantity = serializers.IntegerField(min_value=1)
