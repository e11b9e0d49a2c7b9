"""Broken locks whose mistakes an explanation can easily get wrong. The option "design" selects one."""

import contextlib
import math
import time
import uuid

import redis
import redis.asyncio

from holdfast_driver import Description, Lease

DELETE = "if redis.call('GET', KEYS[1]) == ARGV[1] then return redis.call('DEL', KEYS[1]) end return 0"
# A permit that has been popped, but not yet registered, is in neither key.
REFILL = """
if redis.call('EXISTS', KEYS[1], KEYS[2]) > 0 then return 0 end
for i = 1, ARGV[1] do redis.call('RPUSH', KEYS[1], 'permit' .. i) end
return 1"""
GIVE_BACK = "redis.call('SREM', KEYS[2], ARGV[1]) return redis.call('RPUSH', KEYS[1], ARGV[1])"


class Locks:
    def __init__(self, config):
        address = config.nodes[0]["host"], config.nodes[0]["port"]
        self.client, self.async_client = redis.Redis(*address), redis.asyncio.Redis(host=address[0], port=address[1])
        self.config, self.process_token = config, uuid.uuid4().hex

    @contextlib.asynccontextmanager
    async def guard(self, request):
        if not await self.async_client.set(request.key, uuid.uuid4().hex, nx=True, px=round(request.ttl * 1000)):
            yield False
            return
        yield True
        await self.async_client.delete(request.key)

    async def async_with(self, request):
        stack = contextlib.AsyncExitStack()
        if await stack.enter_async_context(self.guard(request)):
            return Lease(release=stack.aclose)
        return await stack.aclose()

    def token_per_process(self, request):
        key, token = request.key, self.process_token
        if self.client.set(key, token, nx=True, px=round(request.ttl * 1000)):
            return Lease(release=lambda: self.client.eval(DELETE, 1, key, token))
        return None

    def reuses_old_key(self, request):
        key, token = request.key, f"{self.process_token}-{request.caller}"
        if self.client.set(key, token, nx=True, px=round(request.ttl * 1000)) or self.client.get(key) == token.encode():
            return Lease(release=lambda: self.client.eval(DELETE, 1, key, token))
        return None

    def refusal_extends(self, request):
        if self.client.set(request.key, uuid.uuid4().hex, nx=True, px=round(request.ttl * 1000)):
            return Lease(release=lambda: True)
        if self.client.ttl(request.key) < 1:
            self.client.expire(request.key, math.ceil(request.ttl))
        return None

    def token_pool(self, request):
        free, used = request.key + ":free", request.key + ":used"
        self.client.eval(REFILL, 2, free, used, self.config.permits)
        if popped := self.client.blpop([free], max(request.wait, 0.01)):
            permit = popped[1]
            self.client.sadd(used, permit)
            return Lease(release=lambda: self.client.eval(GIVE_BACK, 2, free, used, permit))
        return None

    def sleeps_after_refusal(self, request):
        while not (lease := self.token_per_process(request)):
            time.sleep(300)
        return lease


def connect(config):
    return getattr(Locks(config), config.options["design"])


def describe(config):
    wait = {"sleeps_after_refusal": "unlimited", "token_pool": "limited"}.get(config.options["design"], "once")
    return Description(wait=wait, permits=config.permits, options={"design": str})
