"""The names of reports, and the files that Holdfast may replace."""

import html
import re
import shlex
from pathlib import Path
from urllib.parse import unquote, urlsplit
from xml.etree import ElementTree

import pytest
from harness.locks import BARE_DEL, CORRECT
from harness.program import holdfast, read, read_json, start, wait_until, write

NAMES = ("orders/lock", "billing/lock", "orders-lock", "订单", "账单", "замок", "склад", "a b", "a#b", "a%41", "a?b",
         "it's \"$x\" & <y>", "-x", "-d/y", "index", "x" * 249 + "1", "x" * 249 + "2", "锁" * 83, "a long name " * 12)


def test_report_option_keeps_an_input():
    write("lock.json", CORRECT)
    Path("link").symlink_to("lock.json")
    for command in ("test --junit lock.json", "run --json lock.json", "run lock.json --junit link"):
        assert "is not a report" in holdfast(command, status=2).output
        assert read_json("lock.json") == CORRECT


def test_each_output_replaces_only_a_report():
    write("lock.json", BARE_DEL)
    for out, command, status in (("a", "run gc-pause --seeds 1 --trace", 0),
                                 ("b", "run gc-pause --seeds 2 --shard 1/2", 0),
                                 ("c", "sweep lock.json --vary lock.ttl=1s,2s --budget 4runs", 0),
                                 ("d", "test lock.json --max-faults 0", 1)):
        for _ in range(2):
            holdfast(command, "--out", out, status=status)
        for file in [one for one in Path(out).rglob("*") if one.is_file()]:
            file.write_text("mine")
            # The names of pages and of evidence are known only after the runs.
            is_late = "-seed-" in file.name or "/lock" in str(file)
            holdfast(command, "--out", out, status=3 if is_late else 2)
            assert file.read_text() == "mine"
            file.unlink()


def test_clean_up_keeps_other_files():
    write("lock.json", CORRECT)
    mine = ("reports-out/.gitignore", "reports-out/test/lock.evidence/mine.json", "reports-out/test/lock.mine.html")
    for file in mine:
        write(file, "mine")
    holdfast("test lock.json")
    assert {read(file) for file in mine} == {"mine"}
    assert "holdfast_findings" in read("reports-out/test/findings.json")


def write_all(lock):
    for name in NAMES:
        write(name + ".json", lock)


def check_links():
    for page in Path("reports-out").rglob("*.html"):
        for link in re.findall(r'<a [^>]*href="([^"#][^"]*)"', page.read_text()):
            assert (page.parent / unquote(urlsplit(html.unescape(link)).path)).is_file()


def replays(output):
    """Returns the arguments of each printed `holdfast test` that replays a bug."""
    return [shlex.split(words) for words in re.findall(r"replay +holdfast test (.*)", output)]


@pytest.mark.long
def test_each_file_gets_its_own_reports_and_replay():
    write_all(CORRECT | {"lock": {"protocol": "setnx-expire", "ttl": "2s"}})
    for options in ([], ["--save-in=saved"]):
        result = holdfast("test --faults crash --max-faults 1", *options, status=1)
        check_links()
        assert len(list(Path().glob("reports-out/test/*.evidence"))) == len(NAMES)
        cases = [one.get("name") for one in ElementTree.XML(read("reports-out/test/junit.xml")).iter("testcase")]
        assert sorted(cases) == sorted(set(cases))

        tested = {re.search(r"Testing (.*)\.json", holdfast("test", *words, status=1).output)[1]
                  for words in replays(result.output)}
        assert sorted(tested) == sorted(NAMES)


@pytest.mark.long
def test_each_file_gets_its_own_baseline():
    for name in ("a/lock", "b/lock", "-x", "锁" * 83, "锁" * 82 + "钥"):
        write(name + ".json", CORRECT)
    holdfast("test --update")
    assert len(list(Path().rglob("*.baseline.json"))) == 5
    holdfast("test", *re.findall("test (.*)", holdfast("list --files .").output))


def test_each_scenario_gets_its_own_page():
    write_all(CORRECT)
    holdfast("run . --seeds 1")
    check_links()
    assert len(list(Path().glob("reports-out/*-seed-*.html"))) == len(NAMES)


def test_separate_tests_can_save_in_one_folder():
    for file in ("orders/lock.json", "billing/lock.json"):
        write(file, BARE_DEL)
        result = holdfast("test --fail-fast --save-in saved", file, status=1)
        assert "Testing " + file in holdfast("test", *replays(result.output)[0], status=1).output


@pytest.mark.live
def test_output_folder_in_use_is_refused():
    write("lock.json", BARE_DEL)
    for slow, quick in (("test lock.json --budget 5m", "test lock.json --max-faults 0"),
                        ("run lock.json --seeds 1000000", "run lock.json --seeds 1")):
        with start(*slow.split()) as first:
            wait_until(lambda: re.search(rf"FLOCK.* {first.pid} ", read("/proc/locks")), first)
            assert "pass another --out" in holdfast(quick, status=3).output
    holdfast("run lock.json --seeds 1")
