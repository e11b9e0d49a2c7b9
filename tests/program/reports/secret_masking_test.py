"""The secrets of a driver appear in no output."""

import os
from pathlib import Path

import pytest
from harness.locks import ONE_SERVER, works
from harness.program import run_scenario, write

LEAKY_DRIVER = """
import os, uuid, redis
from holdfast_driver import Lease

def connect(config):
    client = redis.Redis(config.nodes[0]["host"], config.nodes[0]["port"])
    secret = os.environ["TENANT_KEY"]

    def acquire(request):
        key, value = f"{secret}:{request.key}", secret + uuid.uuid4().hex
        if not client.set(key, value, nx=True, px=round(request.ttl * 1000)):
            return None

        def release():
            client.delete(key)
            raise RuntimeError(f"cannot log in as {secret}")
        return Lease(release=release)
    return acquire
"""


def assert_secret_is_masked(world):
    secret = "hunter2-hunter2"
    os.environ.update(TENANT_KEY=secret, HOLDFAST_PASS_ENV="TENANT_KEY")
    write("lock.py", LEAKY_DRIVER)
    clients = {"A": works("2s", "0s", "0s"), "B": works("1s", "1500ms", "0s")}
    result = run_scenario({"servers": ONE_SERVER, "lock": {"driver": "lock.py", "ttl": "1s"}, "clients": clients},
                          "--allow-exec", "--seeds=1", "--explain", "--trace", "--world", world, status=1)
    assert "***" in result.output
    assert "hunter2" not in result.output
    for file in Path("reports-out").iterdir():
        assert not ("hunter2" in file.read_text()), file.name


def test_secret_of_a_driver_is_masked():
    assert_secret_is_masked("sim")


@pytest.mark.live
def test_secret_of_a_driver_is_masked_on_real_redis():
    assert_secret_is_masked("live")
