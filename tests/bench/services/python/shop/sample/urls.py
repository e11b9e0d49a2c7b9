from rest_framework import routers

from .views import SampleViewSet

router = routers.SimpleRouter()
router.register("", SampleViewSet)
urlpatterns = router.urls
