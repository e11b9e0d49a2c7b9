"""A harmless change to a correct lock makes no cell worse."""

import shutil

import pytest
from harness.locks import ONE_SERVER
from harness.program import LOCKS, holdfast, read, read_json, write
from harness.tables import DURABLE, FIXED_LEASE, PLAIN, PROTECTED, record, table

pytestmark = pytest.mark.long


@pytest.mark.parametrize("stops", [False, True])
def test_watchdog_and_fencing_pass(stops):
    record({"servers": DURABLE, "lock": FIXED_LEASE["lock"], "abort_on_loss": stops})
    for setting in "lock.watchdog=true", "lock.fencing=true":
        holdfast("test --row all --set", setting)


@pytest.mark.parametrize("recorded", [150, 300])
def test_similar_retry_delays_pass(recorded):
    record({"servers": DURABLE, "lock": {"ttl": "10s", "watchdog": False, "retry": f"{recorded}ms"}})
    for retry in 150, 200, 250, 300:
        holdfast(f"test --row all --set lock.retry={retry}ms")


def assert_stable(lock):
    record(lock)
    for retry in "150ms", "300ms":
        holdfast("test --row all --set lock.retry=" + retry)
    # Other latencies change the order of events much as another seed would.
    holdfast("test --row all --set network.latency.median=170us --set network.latency.p99=1ms")


def test_built_in_lock_on_sentinel():
    assert_stable(PROTECTED)


def test_built_in_redlock():
    assert_stable({"servers": {name: {} for name in "xyz"}, "lock": {"algorithm": "redlock", "ttl": "4s"}})


def test_built_in_lock_on_a_cluster():
    servers = {name: {} for name in "xyz"} | {name + "r": {"replica_of": name} for name in "xyz"}
    assert_stable({"servers": servers, "cluster": {"node_timeout": "1s"}, "lock": {"ttl": "10s"}})
    assert not table()["failover"]["one_holder"]  # The faults hit the key's shard.


def test_default_lock():
    assert_stable({"servers": ONE_SERVER, "lock": {"ttl": "10s"}})


def test_protocol():
    assert_stable(PLAIN)


def test_redis_py():
    assert_stable({"servers": ONE_SERVER, "lock": {"driver": "redis-py", "ttl": "5s"}})


def test_driver_that_waits_for_a_message():
    shutil.copy(LOCKS / "worse_rows/missed_wake_up.py", ".")
    assert_stable(read_json(LOCKS / "worse_rows/missed_wake_up.json"))

    write("missed_wake_up.py", read("missed_wake_up.py").replace("request.key", '("app:" + request.key)'))
    holdfast("test")
