from django.conf import settings

from shop.locks import Locks

locks = Locks(settings.REDIS_URL, ttl=settings.LOCK_TTL_SECONDS, wait=settings.LOCK_WAIT_SECONDS)
