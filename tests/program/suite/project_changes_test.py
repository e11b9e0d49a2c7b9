"""A pull request that changes the real configuration or library changes the test."""

import os
import re
import shlex
import subprocess

import pytest
from harness.program import ROOT, holdfast, read, write
from harness.shared import shared

pytestmark = pytest.mark.fixes(False)

CONFIG = "loglevel notice\n# The lock needs this.\nappendonly yes\nappendfsync always\nmaxmemory 1gb\n"
SENTINEL = "sentinel monitor mymaster 10.0.0.1 6379 2\nsentinel down-after-milliseconds mymaster 1000\n"
LOCK = {"lock": {"ttl": "3s", "watchdog": False}, "work": "1s"}
RECIPES = ROOT / "scenarios/examples/recipes"


def change(file, old, new):
    assert old in read(file)
    write(file, read(file).replace(old, new))


@pytest.fixture
def one_server():
    write("deploy/redis.conf", CONFIG)
    write("lock.json", {"servers": {"n1": {"config": "deploy/redis.conf"}}, **LOCK})
    shared("test --update")


def test_weaker_fsync_is_red(one_server):
    change("deploy/redis.conf", "always", "everysec")
    text = holdfast("test", status=1).text
    assert 'servers.n1.config.appendfsync: "always" -> "everysec"' in text and "WORSE: power loss" in text


def test_eviction_policy_is_red(one_server):
    assert '"eviction": { "one_holder": true' in read("lock.baseline.json")
    write("deploy/redis.conf", CONFIG + "maxmemory-policy allkeys-lru\n")
    text = holdfast("test --row eviction", status=1).text
    assert 'maxmemory-policy: "noeviction" -> "allkeys-lru"' in text and "WORSE: eviction" in text


def test_server_that_never_evicts_is_not_charged_with_an_eviction():
    write("lock.json", {"servers": {"n1": {"config": {"maxmemory-policy": "noeviction"}}}, **LOCK})
    assert "eviction" not in holdfast("test").limits
    write("lock.json", {"servers": {"n1": {}}, **LOCK})
    assert "eviction" in holdfast("test").limits


@pytest.mark.parametrize("policy, data", [("volatile-lru", "protected"), ("allkeys-lru", "damaged")])
def test_volatile_policy_keeps_the_counter_of_fencing_tokens(policy, data):
    write("lock.json", {"servers": {"n1": {"config": {"maxmemory": "1gb", "maxmemory-policy": policy}}}, "work": "1s",
                        "lock": LOCK["lock"] | {"fencing": True, "fencing_clock": False}})
    assert f"eviction no data {data}" in holdfast("test --row eviction").text


@pytest.mark.parametrize("lock", [{"protocol": "set-nx-px"}, {"driver": "redis-py"}])
def test_volatile_policy_evicts_the_lock(lock):
    config = {"maxmemory": "1gb", "maxmemory-policy": "volatile-ttl"}
    write("lock.json", {"servers": {"n1": {"config": config}}, "work": "1s", "lock": {"ttl": "3s", **lock}})
    assert "eviction no data damaged" in holdfast("test --row eviction").text


def test_comment_and_log_level_change_nothing(one_server):
    change("deploy/redis.conf", "notice\n# The lock", "debug\n\n# Our lock")
    assert "Changed" not in holdfast("test").text


@pytest.mark.fixes(True)
def test_tested_fix_changes_a_directive_and_works():
    write("redis.conf", "port 6379")
    write("lock.json", {"servers": {"n1": {"config": "redis.conf"}}, **LOCK, "survives": {"power loss": "100ms"}})
    fix = "--set servers.n1.config.appendfsync=always --set servers.n1.config.appendonly=yes"
    assert fix in holdfast("test --row", "power loss", status=1).text
    holdfast("test --row", "power loss", *shlex.split(fix))


@pytest.mark.long
def test_slower_sentinel_is_red():
    write("sentinel.conf", SENTINEL)
    write("lock.json", {"servers": {"n1": {"config": "sentinel.conf", "sentinels": 3}, "n2": {"replica_of": "n1"}}, **LOCK})
    holdfast("test --update")
    change("sentinel.conf", "1000", "10000")
    text = holdfast("test", status=1).text
    assert 'down-after-milliseconds: "1000" -> "10000"' in text and re.search("worse than the baseline in .*failover", text)


@pytest.mark.drivers
def test_downgrade_of_redis_py_is_red():
    def install(version):
        subprocess.run([".venv/bin/pip", "install", "--quiet", f"redis=={version}"], check=True)

    os.environ["HOLDFAST_PYTHON"] = ""
    subprocess.run(["/usr/bin/python3", "-m", "venv", ".venv"], check=True)
    write("lock.json", {"servers": {"n1": {}}, "lock": {"driver": "redis-py", "ttl": "10s"}, "work": "3s"})
    install("8.2.1")
    assert "redis 8.2.1 (from .venv/lib/" in holdfast("test --update").text
    install("7.4.0")
    text = holdfast("test --row outage", status=1).text
    assert 'redis: "8.2.1" -> "7.4.0"' in text and "WORSE: outage" in text


@pytest.mark.parametrize("masters", [1, 2])
def test_small_cluster_fails_over(masters):
    servers = {name: keys for i in range(masters) for name, keys in ((f"n{i}", {}), (f"r{i}", {"replica_of": f"n{i}"}))}
    write("lock.json", {"servers": servers, "cluster": {"node_timeout": "1s"}, **LOCK, "max_blocked": {"failover": "15s"}})
    holdfast("test --row failover")


@pytest.mark.drivers
@pytest.mark.live
def test_recipes_agree_in_both_worlds():
    os.environ["HOLDFAST_PYTHON"] = ""
    for name, options in [("managed-cluster", ""), ("managed-endpoint", ""),
                          ("kubernetes-sentinel", "--set servers.mymaster.version=null")]:  # So that any Redis will do.
        assert len(holdfast(f"run --world both {options}", RECIPES / f"failovers/{name}-failover.json").scenarios) == 2


@pytest.mark.drivers
@pytest.mark.parametrize("recipe", sorted(RECIPES.glob("*.json")), ids=lambda file: file.stem)
def test_recipe_shows_that_a_failover_loses_the_lock(recipe):
    os.environ["HOLDFAST_PYTHON"] = ""
    assert re.search("failover no data damaged", holdfast("test --row failover", recipe).text)
