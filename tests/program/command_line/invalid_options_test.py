"""An invalid command or option gets one error, before anything runs."""

import os

import pytest
from harness.files import copy_scenario, write_lock
from harness.process import refusal
from harness.program import SCENARIOS, write


def test_unknown_and_internal_commands():
    assert "unknown command 'frobnicate'" in refusal("frobnicate")
    assert "is an internal command" in refusal("live-client")


@pytest.mark.parametrize("options, error", [
    ("--world mars", "--world mars: expected sim, live or both"),
    ("--seeds 0", "--seeds 0: expected at least 1"),
    ("--seeds -1", "--seeds"),
    ("--seeds many", "'many'"),
    ("--seed 1x", "'1x'"),
    (f"--seed {2**64 - 1} --seeds 2", "the last seed would exceed 2^64 - 1; use a smaller value"),
    *[(f"--jobs {jobs}", f"--jobs {jobs}: expected 1 to 1024") for jobs in (0, 1025)],
    *[(f"--world live --scale {scale}", "--scale: expected a number above 0") for scale in (0, "nan", 1.5)],
    ("--scale 0.5", "--scale needs --world live or both"),
    ("--world live --scale 0.05", "gc-pause.json:13:11: at scale 0.05 the lease of 10s becomes 500ms"),
    ("--bogus", "unrecognised option '--bogus'"),
    ("--redis 127.0.0.1:1", "--redis needs --world live"),
    ("--world live --redis unix:/x", "expected host:port"),
    ("--world live --redis a:1,a:1", "--redis lists a:1 twice"),
    ("--world live --redis 127.0.0.1:1,127.1:1", "--redis lists 127.0.0.1:1 and 127.1:1, which are the same server"),
    ("--world live --redis-server ./missing", "--redis-server ./missing: expected"),
    *[(f"--shard {shard}", "expected K/N") for shard in ("0/4", "5/4", "1", "1/", "1/4x", "1/" + "9" * 20)],
    ("--shard 1/2 --world live", "needs --world sim"),
    ("--shard 1/1 --junit x.xml", "pass it to holdfast merge"),
])
def test_options_of_run(options, error):
    assert error in refusal(f"run gc-pause {options}")


def test_empty_values():
    for option in "--out", "--junit", "--json":
        assert f"{option}: expected a path" in refusal("run gc-pause", option, "")
    assert "the host is missing" in refusal("run gc-pause --world live --redis", "")


def test_world_that_the_file_does_not_list():
    for world in "sim", "live":
        copy_scenario("gc-pause", f"{world}.json", '"sim", "live"', f'"{world}"')
    assert '(live): "worlds" does not list "live"; use --world sim' in refusal("run sim.json --world live")
    assert "use --world live" in refusal("run live.json")


@pytest.mark.parametrize("options, error", [
    *[(f"--budget {budget}", f"--budget {budget}: expected") for budget in ("30", "0runs", "0s")],
    ("--shard 1/2 --budget 1s", "--shard needs a count"),
    ("--faults pause,crsh", 'did you mean "crash"'),
    *[(f"--faults {kind}", f'"{kind}" is not a fault that this search can inject') for kind in ("promote", "slow_fsync")],
    ("--max-faults 51", "expected 0 to 50"),
    ("--seed 2", "add --budget"),
    ("--shard 1/2 --fail-fast", "remove --fail-fast"),
    ("--set servers=null", "lock.json:1:1: "),
    ("lock.json", "is given twice"),
])
def test_options_of_test(options, error):
    write_lock("bare-del")
    assert error in refusal(f"test lock.json {options}")


@pytest.mark.parametrize("options, error", [
    ("lock.ttl=9s..2s", "the start (9s) must be below the end (2s)"),
    ("lock.tll=2s..9s", 'did you mean "ttl"?'),
    ("lock.ttl=2s,soon", "(with lock.ttl=soon)"),
    ("lock.ttl=2s --seeds=1", "--seeds 1: expected 2 to"),
    ("lock.ttl=2s --target=nan", "--target nan: expected"),
    ("lock.ttl=2s --target=0", "--target 0: expected"),
    ("lock.ttl=2s --target=1", "--target needs runs of at least 20 TTLs"),
    ("lock.ttl=2s --budget=soon", "--budget soon: expected a positive time"),
    ("lock.ttl=2s,3s --budget=3runs", "--budget 3runs: expected 4 to"),
    ("lock.ttl=2s --budget=1s --seeds=2", "--seeds"),
    ("lock.ttl=2s --budget=1s --shard=1/2", "--shard"),
    ("lock.ttl=2s --property=laek", "no such property"),
    ("lock.ttl=2s --set=lock.ttl=3s", "both --set and --vary"),
    ("lock.ttl=2s --set=seeds=5", "use --seeds"),
    ('lock.ttl=2s --set=faults.0.every={"samples":["0s"]}', "is always zero"),
    ("lock.ttl=2s --set=until", "expected PATH=VALUE"),
    ("lock.ttl=2s --set=faults.0.for.samples=$PWD/bad.txt", "bad.txt\" is outside the scenario's folder"),
])
def test_options_of_sweep(options, error):
    write("bad.txt", "10ms\n12\n13\n")
    words = [word.replace("$PWD", os.getcwd()) for word in options.split()]
    assert error in refusal("sweep", SCENARIOS / "regressions/workloads/recurring-short-pauses.json", "--vary", *words)
