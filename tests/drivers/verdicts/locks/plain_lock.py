"""A correct SET NX lock. Its options select what it declares, how it connects and how it releases."""

import time
import uuid

import redis

from holdfast_driver import Description, Lease

IF_OWNER = "return redis.call('GET', KEYS[1]) == ARGV[1] and redis.call('%s', KEYS[1], unpack(ARGV, 2)) or 0"
OPTIONS = {"wait": str, "extend": bool, "read_mode": bool, "url": str, "release": str, "breaks": bool}


def describe(config):
    declared = {name: config.options[name] for name in ("wait", "extend", "read_mode") if name in config.options}
    return Description(options=OPTIONS, **declared)


def connect(config):
    options, node = config.options, config.nodes[0]
    client = redis.from_url(f"{options.get('url', 'redis://')}{node['host']}:{node['port']}", socket_timeout=0.25)

    def release(key, token):
        if command := options.get("release"):  # With "?", it falls back to the script.
            try:
                return client.execute_command(command.rstrip("?"), key)
            except redis.ResponseError:
                if not command.endswith("?"):
                    raise
        if not client.eval(IF_OWNER % "DEL", 1, key, token):
            print("lost to", client.get(key))  # Only a fault provokes this command.

    def acquire(request):
        if options.get("breaks"):
            raise ValueError("the pool is closed")
        if abs(request.wait * 1000 - round(request.wait * 1000)) > 1e-5:
            raise ValueError("the wait has a fraction of a millisecond")

        key, token, deadline = request.key, uuid.uuid4().hex, time.monotonic() + request.wait
        while not client.set(key, token, nx=True, px=round(request.ttl * 1000)):
            if options.get("wait") == "once" or time.monotonic() >= deadline:
                return None
            time.sleep(config.retry)
        return Lease(release=lambda: release(key, token),
                     extend=lambda ttl: client.eval(IF_OWNER % "PEXPIRE", 1, key, token, round(ttl * 1000)))

    return acquire
