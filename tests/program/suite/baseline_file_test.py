"""Recording a baseline, and baselines that are missing, damaged or foreign."""

import json
import os
import re
import signal
from pathlib import Path

import pytest
from harness.locks import CORRECT
from harness.program import assert_golden, holdfast, read, read_json, start, write
from harness.shared import shared
from harness.tables import BASELINE, FENCED, PLAIN, record, with_lock


def test_update_is_repeatable_and_folders_skip_its_files():
    record(PLAIN)
    recorded = read(BASELINE)
    assert '\n    "eviction": { "one_holder": false, "data": "damaged", "blocked": "' in recorded
    assert_golden("no_worse_result", holdfast("test --update --jobs 3").paragraph("worse"))
    assert read(BASELINE) == recorded
    assert holdfast("list --files .").output == "test mylock.json\n"
    assert "1 of 1" in holdfast("run . --seeds 1").output


def test_update_keeps_the_baseline_of_another_tool():
    write("mylock.json", PLAIN)
    write(BASELINE, "[1]")
    assert_golden("baseline_of_another_tool", holdfast("test --update", status=2).output)
    assert read(BASELINE) == "[1]"


def test_update_accepts_a_worse_result_but_no_bug():
    record(PLAIN)
    recorded = read(BASELINE)
    broken = with_lock(PLAIN, protocol="get-then-del")
    write("mylock.json", broken)
    assert f"Did not record {BASELINE}" in holdfast("test --update", status=1).output
    assert read(BASELINE) == recorded

    record(broken | {"accept": {"deleted-by-non-owner": "known"}})
    assert read_json(BASELINE)["rows"]["outage: Redis unreachable"]["one_holder"] is not True
    write("mylock.json", broken)
    assert "deleted-by-non-owner" in holdfast("test --fail-fast", status=1).bugs


def test_update_refuses_part_of_a_test():
    write("mylock.json", PLAIN)
    for option in "--faults=pause", "--max-faults=1", "--set=lock.ttl=5s", "--row=pause":
        assert "remove " + option.split("=")[0] in holdfast("test --update", option, status=2).output
    assert "the test is incomplete" in holdfast("test --update --budget 20runs", status=1).output

    with start("test", "--update", "--budget=1h") as test:
        assert "Testing" in test.stdout.readline()
        test.send_signal(signal.SIGINT)
        test.communicate()
    assert test.returncode == 130
    assert not Path(BASELINE).exists()


def test_missing_baseline_is_stated_and_fails_in_ci():
    write("mylock.json", PLAIN)
    assert_golden("no_baseline", holdfast("test").paragraph("compared"))
    os.environ["CI"] = "true"
    holdfast("test", status=1)
    for report in "junit.xml", "report.md", "annotations.txt", "index.html":
        assert "there is no baseline" in read("reports-out/test/" + report)
    assert "<failure" in read("reports-out/test/junit.xml")

    holdfast("test --set max_blocked=1m")
    holdfast("test --set max_blocked=1m --max-faults 0", status=1)
    holdfast("test --update")
    holdfast("test")


def test_random_runs_do_not_enter_the_table():
    record(PLAIN)
    recorded = read(BASELINE)
    holdfast("test --update --budget 500runs --seed 7")
    assert read(BASELINE) == recorded


def test_renamed_lock_file_does_not_lose_its_baseline():
    record(PLAIN)
    Path("mylock.json").rename("renamed.json")
    assert_golden("baseline_of_renamed_file", holdfast("test renamed.json", status=2).output)


@pytest.mark.long
def test_merge_compares_and_records_the_whole_table():
    record(FENCED)
    recorded = read(BASELINE)
    write("mylock.json", with_lock(FENCED, fencing=False))
    whole = holdfast("test", status=1)
    for shard in "1/2", "2/2":
        holdfast("test --shard", shard)
    assert holdfast("merge reports-out", status=1).output == whole.output

    assert_golden("update_of_a_shard", holdfast("test --shard 1/2 --update", status=2).output)
    holdfast("merge reports-out --update")
    assert read(BASELINE) != recorded
    holdfast("test")


def test_damaged_baseline_is_one_error():
    record(PLAIN)
    recorded = read(BASELINE)
    for text in ["", '["holdfast"]', recorded[:200], "<<<<<<< HEAD\n" + recorded, "[" * 100_000 + recorded,
                 recorded.replace('"damaged"', '"fine"'), recorded.replace('"5s"', '"0s"'), recorded.replace("pause", "nap"),
                 recorded.replace('"one_holder": true, ', ""), recorded.replace('"blocked": "', '"blocked": "-'),
                 json.dumps(json.loads(recorded) | {"rows": {}})]:
        write(BASELINE, text)
        assert re.search(rf"\A{BASELINE}:\d+:\d+: .*--update\n\Z", holdfast("test", status=2).output)
    holdfast("test --update")
    assert read(BASELINE) == recorded


@pytest.fixture
def two_baselines():
    write("sub/a.json", CORRECT | {"servers": {"n1": {"persistence": "aof_always"}}})
    write("b.json", CORRECT)
    shared("test --update")


def test_file_with_a_baseline_is_tested_whatever_its_keys(two_baselines):
    for content, status in ((CORRECT | {"faults": []}, 1), (CORRECT | {"expect": "no violation"}, 1), ({}, 2), ("", 2)):
        write("sub/a.json", content)
        assert "sub/a.json" in holdfast("test --row", "power loss", status=status).output
        assert holdfast("list --files .").output == "test b.json\ntest sub/a.json\n"


def test_baseline_without_a_lock_file_is_an_error(two_baselines):
    Path("sub/a.json").unlink()
    for command in ("test", "test --update", "list --files ."):
        assert_golden("baseline_without_lock_file", holdfast(command, status=2).output)


def test_baselines_of_other_tools_and_of_dependencies_are_ignored(two_baselines):
    write("lint.baseline.json", {"warnings": 3})
    write("vendor/c.baseline.json", read("b.baseline.json"))
    holdfast("test --row eviction")


@pytest.mark.parametrize("old, new, status", [('"holdfast_baseline": 3', '"holdfast_baseline": 4', 2),
                                              ('"Holdfast": "', '"Holdfast": "1', 0)])
def test_baseline_of_a_later_version_is_never_replaced(old, new, status):
    record(PLAIN)
    write(BASELINE, later := read(BASELINE).replace(old, new))
    holdfast("test", status=status)
    assert "a newer Holdfast has written this baseline" in holdfast("test --update", status=2).text
    assert read(BASELINE) == later
