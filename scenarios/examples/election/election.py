"""A correct leader election on one Redis server, and its driver. All durations are in seconds.

    holdfast test scenarios/examples/election/python.json
"""

import math
import threading
import time
import uuid

import redis

from holdfast_driver import Description

# The key may already be ours, if the reply to an earlier attempt was lost.
TAKE = """local owner = redis.call('GET', KEYS[1])
return (not owner or owner == ARGV[1]) and redis.call('SET', KEYS[1], ARGV[1], 'PX', ARGV[2])"""
# A leader must not create the key again: another one may have led in between.
RENEW = "return redis.call('GET', KEYS[1]) == ARGV[1] and redis.call('PEXPIRE', KEYS[1], ARGV[2])"
RESIGN = "return redis.call('GET', KEYS[1]) == ARGV[1] and redis.call('DEL', KEYS[1])"

# These are shares of the TTL. A leader that is cut off steps down after at most TRUSTED, one
# INTERVAL and two TIMEOUTs (to connect and to read). That is 0.9 TTLs, so its key still exists.
TRUSTED, INTERVAL, TIMEOUT = 0.6, 0.2, 0.05


class Candidate:
    """Campaigns in a thread until stop(), and reports each gain and loss of the leadership."""

    def __init__(self, client, key, ttl, on_gain, on_loss):
        self.client, self.key, self.ttl = client, key, ttl
        self.on_gain, self.on_loss = on_gain, on_loss
        self.token = uuid.uuid4().hex
        self.is_leader = False
        self.stopped = threading.Event()
        self.thread = threading.Thread(target=self.campaign, daemon=True)
        self.thread.start()

    def campaign(self):
        confirmed = -math.inf  # When the last successful request was sent.
        while not self.stopped.is_set():
            sent = time.monotonic()
            try:
                is_owner = self.run_script(RENEW if self.is_leader else TAKE)
                confirmed = sent if is_owner else -math.inf
            except redis.RedisError:
                pass  # The outcome is unknown, so the last confirmation still counts.
            self.report(time.monotonic() - confirmed < TRUSTED * self.ttl)
            self.stopped.wait(INTERVAL * self.ttl)

    def stop(self):
        """Ends the campaign and resigns. If that raises, the key expires within a TTL."""
        self.stopped.set()
        self.thread.join()  # An attempt in progress could otherwise take the key after RESIGN.
        self.report(False)
        self.run_script(RESIGN)

    def report(self, is_leader):
        if is_leader != self.is_leader:
            self.is_leader = is_leader
            (self.on_gain if is_leader else self.on_loss)()

    def run_script(self, script):
        return self.client.eval(script, 1, self.key, self.token, round(self.ttl * 1000))


def describe(config):
    return Description(election=True)


def connect(config):
    """Called once for each process. Returns the function that starts a candidate."""
    node = config.nodes[0]
    timeout = TIMEOUT * config.ttl
    client = redis.Redis(node["host"], node["port"], socket_timeout=timeout, retry=None)

    def campaign(key, on_gain, on_loss):
        return Candidate(client, key, config.ttl, on_gain, on_loss).stop

    return campaign
