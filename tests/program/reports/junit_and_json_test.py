"""The reports that other programs read."""

from xml.etree import ElementTree

from harness.files import copy_scenario, write_lock
from harness.program import holdfast, read, read_json


def test_run_writes_valid_junit_and_json():
    holdfast("run gc-pause gc-pause-fenced --seeds 3 --junit unit.xml --json all.json")
    assert ElementTree.parse("unit.xml").findall(".//testcase")
    first, _ = read_json("all.json")["scenarios"]
    assert first["runs"] == 3 and first["violations"][0]["rerun_identical"]


def test_bug_is_a_junit_failure_and_a_github_annotation():
    write_lock("bare-del")
    holdfast("test --max-faults 0", status=1)
    assert '<failure message="bug (deleted-by-non-owner)' in read("reports-out/test/junit.xml")
    assert "::error file=lock.json,line=1,title=deleted-by-non-owner" in read("reports-out/test/annotations.txt")


def junit_cases(file="reports-out/junit.xml"):
    return [(case.get("classname"), case.get("name")) for case in ElementTree.parse(file).iter("testcase")]


def test_scenarios_with_the_same_name_are_named_after_their_paths():
    for file in "a/pause.json", "b/pause.json", "a-pause.json":
        copy_scenario("gc-pause", file)
    holdfast("run . --seeds 1")
    assert sorted(name for _, name in junit_cases()) == ["a-pause", "a-pause (2)", "b-pause"]
