"""A store that writes without checking whether the value has changed since it was read."""
import redis
from holdfast_driver import Store, Description
def describe(config): return Description(claim="none", store=True)
def connect(config):
    r=redis.Redis(host=config.nodes[0]["host"],port=config.nodes[0]["port"])
    return Store(lambda k:int(r.get(k) or 0), lambda k,v: bool(r.set(k,v)))
