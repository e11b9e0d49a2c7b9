"""A file needs only "servers" and "lock"."""

import pytest
from harness.files import write_lock
from harness.locks import THREE_MASTERS
from harness.program import holdfast, run_scenario


def test_servers_and_lock_are_enough_for_every_command():
    write_lock("get-then-del", "my-lock.json")
    result = holdfast("run my-lock.json --seeds 20")
    assert result.scenarios[0]["name"] == "my-lock" and "runs the default workload" in result.text
    assert "runs the default workload" in holdfast("sweep my-lock.json --vary lock.ttl=1s,2s --seeds 2").text
    assert "my-lock" in holdfast("list my-lock.json").text


@pytest.mark.parametrize("protocol", ["set-nx-px", "read-write"])
def test_correct_lock_passes(protocol):
    write_lock(protocol)
    assert holdfast("run lock.json --seeds 20").scenarios[0]["violations"] == []


def test_semaphore_gets_more_workers_than_permits():
    command = "run lock.json --seeds 20 --set lock.permits=3"
    write_lock("semaphore")
    assert "5 workers" in holdfast(command).text
    write_lock("semaphore-count-then-add")
    assert "unexpected: too many holders" in holdfast(command, status=1).text


def test_cluster_needs_no_seed_node():
    result = run_scenario({"servers": THREE_MASTERS, "cluster": {}, "lock": {"ttl": "2s"}}, "--seeds=2")
    assert result.scenarios[0]["violations"] == []
