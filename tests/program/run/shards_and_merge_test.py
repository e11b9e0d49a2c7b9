"""`holdfast run --shard` and `holdfast merge`. tests/project/slurm runs them on a real scheduler."""

import shutil

import pytest
from harness.locks import ONE_SERVER, turn
from harness.process import refusal
from harness.program import ANY_VERDICT, ROOT, holdfast, read, read_json, write


@pytest.fixture(autouse=True)
def scenario_in_which_some_seeds_fail(isolation):
    shutil.copy(ROOT / "scenarios/protocols/bare-del.json", "mine.json")
    write("s.json", {"servers": ONE_SERVER, "lock": {"protocol": "mine", "ttl": "1s"}, "clients": {"A": turn(), "B": turn()},
                     "faults": [{"pause": "A", "for": "1s", "probability": 0.5, "within": "1s"}]})


def shard(which, out, seeds=1):
    holdfast(f"run s.json gc-pause --seeds {seeds} --shard {which} --out {out}")


def test_merged_report_and_exit_code_equal_those_of_one_run():
    def report_without_times():
        report = read_json("a/report.json")
        return report | {"scenarios": [one | {"seconds": 0} for one in report["scenarios"]]}

    holdfast("run s.json gc-pause --seeds 41 --out a", status=1)
    whole = report_without_times()
    shutil.rmtree("a")
    for which, out in ("3/3", "a"), ("1/3", "b"), ("2/3", "b"):
        shard(which, out, seeds=41)
    holdfast("merge a b", status=1)
    assert report_without_times() == whole


def test_missing_and_duplicate_shards_are_rejected():
    assert "a has no shard-K-of-N.json" in refusal("merge a")
    shard("2/3", "a")
    assert "missing shards: 1,3 (of 3)" in refusal("merge a")
    shard("2/3", "b")
    assert "b/shard-2-of-3.json is a duplicate of a/" in refusal("merge a b")


def test_shards_of_different_runs_are_rejected():
    shard("1/2", "a")
    shard("2/3", "count")
    assert "the shard counts differ" in refusal("merge a count")
    shard("2/2", "seeds", seeds=2)
    assert "the commands differ" in refusal("merge a seeds")
    shard("2/2", "before")
    shutil.copy(ROOT / "scenarios/protocols/set-nx-px.json", "mine.json")
    assert "the input files have changed" in refusal("merge a before")
    shard("2/2", "after")
    assert "the input files differ" in refusal("merge a after")


def test_truncated_or_modified_shard_is_rejected():
    shard("1/1", "a")
    text = read(file := "a/shard-1-of-1.json")
    for damaged in text[:len(text) // 2], text.replace('"held":1', '"held":2', 1):
        write(file, damaged)
        assert f"{file} is incomplete or damaged" in refusal("merge a")


def test_merge_takes_the_output_paths():
    shard("1/1", "a")
    holdfast("merge a --junit x.xml", status=ANY_VERDICT)
    assert read("x.xml") == read("a/junit.xml") and "<testcase" in read("x.xml")
