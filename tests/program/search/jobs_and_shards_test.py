"""The results of `holdfast test` do not depend on how its work is divided."""

import os
import re
import shutil
from pathlib import Path

import pytest
from harness.files import saved_findings, write_lock
from harness.process import streams
from harness.program import holdfast, read, read_json, write
from harness.tables import FIXED_LEASE, PLAIN, PROTECTED, REPLICATED, with_lock

REPORT = "reports-out/test/report.md"


def take_results():
    """Returns the report and the saved findings, and deletes both."""
    report, findings = read(REPORT), saved_findings()
    assert findings
    shutil.rmtree("reports-out")
    shutil.rmtree("lock.findings")
    return report, findings


@pytest.mark.parametrize("budget", ["--budget 100runs", ""])
def test_results_do_not_depend_on_jobs_or_shards(budget):
    write_lock("get-then-del", ttl="1s")
    command = f"test lock.json --faults pause {budget}"
    out, results = streams(command, "--jobs=1", status=1)[0], take_results()
    assert (streams(command, "--jobs=3", status=1)[0], take_results()) == (out, results)

    for shard in "1/3", "2/3", "3/3":
        holdfast(command, "--shard", shard)
    holdfast("merge reports-out", status=1)  # Its output differs, because it sees only the worst run of a bug.
    report, findings = take_results()
    assert findings == results[1]
    assert report == results[0] or not budget  # Without one, only the shards go on after a bug.


def test_fail_fast_stops_at_the_same_bug_with_any_number_of_jobs():
    write_lock("get-then-del", ttl="1s")
    command = "test lock.json --budget 1h --fail-fast"
    out, _ = streams(command, "--jobs=1", status=1)
    assert "Stopped at the first failure" in out and "planned runs" not in out
    assert not read_json("reports-out/test/findings.json")["searches"][0]["complete"]
    _, findings = take_results()
    assert (streams(command, "--jobs=8", status=1)[0], saved_findings()) == (out, findings)


def test_bug_that_needs_no_fault_ends_the_same_search_with_any_number_of_jobs():
    write_lock("bare-del", ttl="1s")
    first = streams("test lock.json --jobs=1", status=1)[0], take_results()
    assert (streams("test lock.json --jobs=8", status=1)[0], take_results()) == first


def test_each_lock_of_a_folder_is_searched_with_or_without_shards():
    write_lock("get-then-del")
    write_lock("set-nx-px", "correct.json")
    verdict = "failed: lock.json: deleted-by-non-owner\n"
    command = "test . --faults pause --budget 300runs"  # Without a budget, only the shards would go on after the bug.
    assert verdict in holdfast(command, status=1).output
    report, _ = take_results()
    assert "**failed** lock: Found 1 bug" in report and "**passed** correct: Found 0 bugs" in report

    for shard in "1/2", "2/2":
        holdfast(command, "--shard", shard)
    assert verdict in holdfast("merge reports-out", status=1).output
    assert read(REPORT) == report


@pytest.mark.parametrize("lock, status", [
    (FIXED_LEASE | {"survives": {"pause": "5s"}}, 0),
    (PLAIN | {"servers": REPLICATED}, 0),
    (PLAIN | {"work": "11s"}, 1),  # Every form starts with the harm of the job.
    pytest.param(PROTECTED, 0, marks=pytest.mark.long)])
def test_threads_and_shards_share_the_table(lock, status):
    def test(command, status=status):
        result = holdfast(command, status=status, env=os.environ | {"HOLDFAST_COUNT_WORK": "1"})
        output, work = result.output.rsplit("work: ", 1)
        files = {file: read(file) for file in Path().glob("reports-out/test/*.evidence/*")}
        return int(work.split()[0]), (output, files and read(REPORT), files)

    write("lock.json", lock)
    shards = [test(f"test --shard {k}/3 --out shards", status=0)[0] for k in (1, 2, 3)]
    all_work, results = test("test --jobs=1")
    assert results[2] and test("test --jobs=3")[1] == results
    work, merged = test("merge shards --out reports-out")
    assert merged == results
    assert max(shards) < all_work / 2
    assert status == 1 or work < all_work / 8  # The merge tests the fixes for a missed requirement.


def test_files_that_run_side_by_side_print_in_order():
    write("a.json", with_lock(PLAIN, ttl="1s"))
    write_lock("bare-del", "b.json")
    write_lock("get-then-del", "c.json")

    def test(jobs):
        out = streams(f"test --jobs={jobs}", status=1)[0]
        findings = sorted(Path().glob("*.findings/*"))
        for folder in Path().glob("*.findings"):
            shutil.rmtree(folder)
        return out, read(REPORT), findings

    first = test(1)
    assert re.findall(r"^(?:Testing|BUG:) (\w)", first[0], re.M)[:2] == ["a", "b"]
    assert test(2) == test(5) == first
