"""Counters, flags and sets that serve as locks, and whose holder crashes."""

import pytest
from harness.applications import JOB, python, search_app

pytestmark = pytest.mark.applications
ENTER = """db.eval("if (redis.call('GET', KEYS[1]) or '0') == '0' then return redis.call(%s) end", 1, 'busy')"""
COUNT_UP, COUNT_DOWN = ENTER % "'INCR', KEYS[1]", "db.decr('busy')"


def search_workers(status, acquire, release):
    worker = python(f"""import itertools, redis, time
db = redis.Redis()
for turn in itertools.count(1):
    if {acquire}:
        time.sleep(0.1)
        print('job', db.incr('jobs'))
        {release}
    time.sleep(1)""", count=2)
    return search_app(status, {"w": worker}, JOB, "--fail-fast", until="5s")


@pytest.mark.parametrize("acquire, release", [
    pytest.param(COUNT_UP, COUNT_DOWN, id="script"),
    pytest.param("db.incr('busy') == 1 or db.decr('busy') < 0", COUNT_DOWN, id="counter"),
    pytest.param("db.getset('busy', 'yes') != b'yes'", "db.set('busy', 'no')", id="flag"),
    pytest.param("db.sadd('busy', 'report')", "db.srem('busy', 'report')", id="set")])
def test_key_that_outlives_its_holder_is_a_bug(acquire, release):
    assert search_workers(1, acquire, release).bugs == {"key-without-ttl"}


@pytest.mark.parametrize("acquire, release", [
    pytest.param(ENTER % "'SETEX', KEYS[1], 600, 1", COUNT_DOWN, id="long TTL"),
    pytest.param(f"{COUNT_UP} or turn % 60 == 0 and db.delete('busy') < 0", COUNT_DOWN, id="clean-up"),
    pytest.param(f"({COUNT_UP} or float(db.get('since') or 'inf') < time.time() - 600 or db.setnx('since', time.time()) < 0)",
                 "db.delete('busy', 'since')", id="deadline")])
def test_key_that_time_will_free_is_no_bug(acquire, release):
    assert not search_workers(0, acquire, release).bugs
