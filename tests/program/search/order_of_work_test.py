"""`holdfast test` answers the user's question first, and keeps what it knows if it ends early."""

import os
import re
import signal
import xml.etree.ElementTree as xml
from pathlib import Path

import pytest
from harness.locks import ONE_SERVER, driver
from harness.process import finish
from harness.program import enter_new_folder, holdfast, read, read_json, start, write
from harness.shards import forged
from harness.tables import BASELINE, FIXED_LEASE, PLAIN, table, with_lock

NEEDS = {"survives": {"pause": "5s"}, "max_blocked": {"client crash": "40s"}}
REQUIRED = ["no fault", "pause", "client crash"]
RACY = with_lock(PLAIN, protocol="get-then-del")  # Its bug needs a fault.


def counted(command, status):
    """Returns the result, and its simulations, events and steps."""
    result = holdfast(command, status=status, env=os.environ | {"HOLDFAST_COUNT_WORK": "1"})
    return result, *map(int, re.search(r"work: (\d+) simulations, (\d+) events, (\d+) steps", result.output).groups())


def test_required_rows_are_known_before_any_fault_is_tried():
    write("mylock.json", FIXED_LEASE | NEEDS)
    whole, all_work, *_ = counted("test --jobs=1", status=0)
    rows = table()
    printed = [line for line in whole.progress if "one holder" in line or "two holders" in line]
    assert {line.split(": ")[1] for line in printed[:3]} == set(REQUIRED)
    assert any(re.fullmatch(r"mylock.json: pause: one holder up to [\d.]+ s, .*; needs 5 s", line) for line in printed)

    cut, work, *_ = counted("test --jobs=1 --budget 12runs", status=1)
    assert table() == {name: rows[name] for name in REQUIRED}
    assert work < all_work * 0.6  # These rows have two thirds of the random incidents.
    assert cut.searches[0]["missing_rows"] == [name for name in rows if name not in REQUIRED]


@pytest.mark.parametrize("jobs", [1, 4])
def test_bug_leaves_the_required_rows_unless_it_needs_no_fault(jobs):
    write("mylock.json", RACY | {"survives": {"pause": "20s"}})
    result = holdfast(f"test --jobs={jobs} --update", status=1)
    assert list(table()) == ["no fault", "pause"] and not os.path.exists(BASELINE)
    assert "deleted-by-non-owner; a requirement is missed in pause" in result.text and "and the other rows" in result.text
    assert "before it had tried all settings" in result.text and "No tested setting" not in result.text

    enter_new_folder()
    write("mylock.json", with_lock(PLAIN, protocol="bare-del") | NEEDS)
    assert "occurs without a fault" in holdfast(f"test --jobs={jobs}", status=1).text and not table()


@pytest.mark.parametrize("stop", [signal.SIGINT, signal.SIGTERM])
def test_interrupted_test_keeps_its_rows_and_names_the_rest(stop):
    write("mylock.json", FIXED_LEASE | NEEDS)
    write("next.json", PLAIN)
    with start("test", "--budget=1h", "--update", "--jobs=1") as test:
        assert any(": pause: one holder up to" in line for line in test.stdout)
        test.send_signal(stop)
        output = finish(test, 130)[0]
    assert not list(Path().glob("*.baseline.json"))

    first, second = read_json("reports-out/test/findings.json")["searches"]
    assert list(table()) == REQUIRED and "restart" in first["missing_rows"]
    assert all(one["interrupted"] and not one["complete"] for one in (first, second))
    pages = [read(f"reports-out/test/{name}") for name in ("index.html", "report.md", "junit.xml")]
    for text in [output, *pages]:
        assert re.search(r"was interrupted, and lacks .*the rows long work, network delay", " ".join(text.split()))
        assert re.search(r"up to 2\d(\\?\.\d)? s", text) and not re.search(r"\bpassed\b", text.split("</style>")[-1])
    assert all("lacks all planned runs" in page for page in pages)

    cases = {case.get("name"): {part.tag for part in case} for case in xml.fromstring(pages[2]).iter("testcase")}
    assert cases["mylock"] == cases["next"] == {"error"}
    assert cases["mylock: pause"] == {"system-out"} and cases["mylock: restart"] == {"skipped"}


def test_log_gets_progress_with_an_estimate():
    write("mylock.json", PLAIN)
    with start("test", "--budget=1h", "--jobs=1") as test:
        line = next(line for line in test.stdout if " left" in line)
    assert re.fullmatch(r"\[0:\d\d\] mylock.json: run [\d,]+.*, 0 of \d+ rows; about \d+ min left\n", line)


def test_doubt_repeats_only_the_trials_with_its_fault():
    write("mylock.json", RACY)
    _, shard, *_ = counted("test --shard 1/1 --out a", status=0)
    _, certain, *_ = counted("merge a --save-in first", status=1)
    with forged() as saved:
        search = saved["result"][0]["search"]
        bugs = [key for key in search["examples"] if key.startswith("bug")]
        search["unconfirmed"] = [search["examples"].pop(key) for key in bugs]
    result, doubting, *_ = counted("merge a --save-in second", status=1)
    assert bugs and "BUG: deleted-by-non-owner" in result.text
    assert 0 < doubting - certain < len(search["planned"]) / 4 < shard


SHARED_ENTRY = """
import time, uuid
import redis
from holdfast_driver import Description, Lease

def describe(config):
    return Description(wait="limited")

def connect(config):
    client, held = redis.Redis(config.nodes[0]["host"], config.nodes[0]["port"], socket_timeout=1), set()

    def acquire(request):
        token, deadline = uuid.uuid4().hex, time.monotonic() + request.wait
        # The mistake: another thread may have made the entry.
        while request.key not in held and not client.set(request.key, token, nx=True, px=round(request.ttl * 1000)):
            if time.monotonic() >= deadline:
                return None
            time.sleep(config.retry)
        held.add(request.key)

        def release():
            held.discard(request.key)
            client.eval("return redis.call('GET', KEYS[1]) == ARGV[1] and redis.call('DEL', KEYS[1])", 1, request.key, token)
        return Lease(release=release)

    return acquire
"""


@pytest.mark.parametrize("options", ["--fail-fast", pytest.param("", marks=pytest.mark.long)])
def test_bug_that_needs_no_waiting_costs_no_more_with_a_long_ttl(options):
    def test(ttl):
        enter_new_folder()
        write("driver.py", SHARED_ENTRY)
        write("lock.json", {"servers": ONE_SERVER, "lock": {"driver": "driver.py", "ttl": ttl, "retry": "1s"}})
        result, _, _, steps = counted(f"test --jobs=1 {options}", status=1)
        assert any(one["property"] == "mutual-exclusion" and "no fault" in one["id"] for one in result.findings)
        assert "runs are slow" not in result.text
        return steps

    assert test("8h") <= 2 * test("10s")


@pytest.mark.long
def test_correct_lock_with_a_long_ttl_gets_its_whole_test():
    lock = driver("polling_lock", waiter="steady") | {"ttl": "10m", "retry": "1s"}
    write("lock.json", {"servers": ONE_SERVER, "lock": lock, "work": "1s"})
    (search,) = holdfast("test").searches
    assert search["complete"] and search["table"] and not search["missing_rows"]
