"""`holdfast merge` does not trust a shard, even if its checksum is right."""

import os

import pytest
from harness.locks import CORRECT, turn
from harness.process import refusal
from harness.program import ROOT, holdfast, read, write
from harness.shards import SHARD, forged

pytestmark = pytest.mark.fixes(False)

DEEP = "[" * 200_000 + "]" * 200_000  # Enough to overflow the stack of a recursive function.


@pytest.fixture(autouse=True)
def honest_shard(isolation):
    write("lock.json", CORRECT | {"clients": {"A": turn(), "B": turn()}})
    holdfast("run lock.json --seeds 1 --shard 1/1 --out a")


@pytest.mark.parametrize("command, error", [
    *[(f"run {words}", "which no shard may supply") for words in (
        "--world live --redis-server ./program", "--world=live --redis=127.0.0.1:1", "--jun=canary", "--json=canary",
        "--allow-exec", "other.json")],
    ('run --set=lock={"driver":["./program"]}', "--allow-exec"),
    ("list", "not from run, test or sweep"),
])
def test_shard_cannot_name_a_program_or_a_path(command, error):
    write("program", f"#!/bin/sh\ntouch {os.path.abspath('canary')}")
    os.chmod("program", 0o755)
    with forged() as shard:
        shard["command"] = command.split()
    assert error in refusal("merge a")  # It also checks that there is no new file.


@pytest.mark.parametrize("path", ["secret.json", "fifo", "/dev/zero"])
def test_shard_cannot_reveal_a_file(path):
    write("secret.json", {"password": "hunter2"})
    os.mkfifo("fifo")
    with forged() as shard:
        shard["scenarios"][0].update(path=path, size=os.path.getsize("secret.json"))
    assert "the input files have changed" in refusal("merge a")


def test_malformed_result_of_a_run_is_rejected():
    with forged() as shard:
        shard["result"] = 7
    assert "damaged" in refusal("merge a")
    write(SHARD, f'{{"checksum":1,"result":{DEEP}}}')
    assert "damaged" in refusal("merge a")


def test_malformed_result_of_a_search_is_rejected():
    holdfast("test lock.json --budget 2runs --shard 1/1 --out a")
    for trial, invariant in ("{}", 0), ("{}", 200), (DEEP, 0):
        with forged() as shard:
            shard["result"][0]["search"]["examples"]["bug-x"] = {"trial": trial, "invariant": invariant, "rank": [0] * 5}
        assert "damaged" in holdfast("merge a", status=2).text


def test_form_that_its_runs_do_not_bear_out_is_measured_again():
    write("lock.json", CORRECT | {"work": "500ms", "survives": {"pause": True}})
    holdfast("test lock.json --faults pause --shard 1/1 --out a")
    honest = read(SHARD)
    output = holdfast("merge a", status=1).output
    assert "a requirement is missed in pause" in output

    def witnesses(**changes):
        return lambda form: [run.update(changes) for run in form["witnesses"]]

    def figures(**changes):
        return lambda form: form["figures"].update(changes)

    for change in (figures(has_one_holder=True, data=1), figures(data=2), figures(data=200), figures(blocked=-1),
                   figures(tolerance=2**62), figures(servers=-3), witnesses(trial="{}"), witnesses(trial=DEEP),
                   witnesses(seed=0), witnesses(blocked=2**63 - 1), lambda form: form["witnesses"].pop(),
                   lambda form: form.update(figures=None), lambda form: form.update(job=1, figures=None, witnesses=[]),
                   lambda form: form["bugs"].update(x={"trial": "", "seed": 1, "blocked": 0})):
        write(SHARD, honest)
        with forged() as shard:
            for form in shard["result"][0]["forms"].values():
                change(form)
        assert holdfast("merge a", status=1).output == output

    with forged() as shard:
        shard["result"][0]["forms"] = {}
    assert holdfast("merge a", status=1).output == output
    with forged() as shard:
        shard["result"][0]["forms"] = {"pause 1": 7}
    assert "damaged" in holdfast("merge a", status=2).text


def test_shard_cannot_change_the_number_of_variants_of_a_sweep():
    holdfast("sweep --vary until=1s --seeds 2 --brute-force --shard 1/1 --out a",
             ROOT / "scenarios/examples/sweep/retry-interval.json")
    assert "--brute-force was given" in holdfast("merge a").text
    with forged() as shard:
        shard["result"][0]["tallies"] = [{"violations": [0], "cut_short": False}]
    assert "the results in the shards are damaged" in holdfast("merge a", status=2).text


def test_violation_of_a_harmless_seed_does_not_crash_the_merge():
    with forged() as shard:
        shard["result"][0]["checks"][0].update(violated=1, first_violated_seed=1, first_unexpected_seed=1)
    holdfast("merge a", status=1)
