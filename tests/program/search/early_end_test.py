"""A test that can no longer pass ends early, and says what it has left out. A slow test says why."""

import os
import re

from harness.locks import ONE_SERVER, driver, judge
from harness.program import LOCKS, enter_new_folder, holdfast, read, start, write

LEFT_OUT = r"100 runs found no new bug, so the test left out [\d,]+ planned runs and the table"
RACY = {"servers": ONE_SERVER, "lock": {"protocol": "get-then-del", "ttl": "2s"}}  # Its bug needs a fault.


def polling(waiter):
    return driver("polling_lock", waiter=waiter) | {"ttl": "3s", "retry": "100ms"}


def test_red_test_ends_soon_after_its_last_new_bug():
    write("lock.json", RACY)
    result = holdfast("test", status=1)
    (search,) = result.searches
    assert result.bugs == {"deleted-by-non-owner"} and re.search(LEFT_OUT, result.text)
    for report in ("index.html", "junit.xml", "report.md"):
        assert re.search(LEFT_OUT, read(f"reports-out/test/{report}"))
    assert 100 < search["runs"] < 200 and not search["complete"] and not search["table"]
    assert holdfast("test --row all", status=1).searches[0]["table"]


def test_accepted_bug_or_a_budget_keeps_the_whole_plan():
    write("lock.json", RACY | {"accept": {"deleted-by-non-owner": "known"}})
    (accepted,) = holdfast("test").searches
    assert accepted["complete"] and accepted["table"]

    write("lock.json", RACY)
    (budget,) = holdfast(f"test --budget {accepted['runs']}runs", status=1).searches
    assert budget["complete"] and budget["table"]


def test_early_end_does_not_depend_on_the_threads():
    def result(jobs):
        enter_new_folder()
        write("lock.json", {"servers": {"n1": {}}, "lock": {"protocol": "setnx-expire", "ttl": "2s"}})
        done = holdfast(f"test --jobs={jobs}", status=1)
        return done.searches[0]["runs"], [one["id"] for one in done.findings]

    assert result(1) == result(8)


def test_leads_to_a_known_bug_are_dropped():
    def test(options):
        enter_new_folder()
        write("lock.json", {"servers": {"n1": {}}, "lock": {"protocol": "setnx-only", "ttl": "2s"}})
        result = holdfast(f"test --jobs=1 {options}", status=1, env=os.environ | {"HOLDFAST_COUNT_WORK": "1"})
        return result.bugs, result.searches[0]["runs"], int(re.search(r"work: (\d+)", result.output)[1])

    bugs, runs, simulations = test("")
    all_bugs, _, with_all_leads = test(f"--budget {runs}runs")
    assert bugs == all_bugs and simulations < with_all_leads - runs / 2


def test_busy_loop_ends_the_test_at_once():
    result = judge("test", polling("spins"), status=1)
    assert result.searches[0]["runs"] == 1 and result.weaknesses == {"busy-loop"}
    assert "the rest of the lock is untested" in result.text and "nothing was tested" not in result.text


def test_slow_connect_is_named_and_planning_shows_its_progress():
    source = read(LOCKS / "polling_lock.py")
    quick = judge("test --budget 1runs", polling("steady"))
    assert "runs again" not in quick.text

    # The loop takes about 0.4 s on a fast machine, and planning has over twenty connects.
    write("slow.py", source.replace("def connect(config):\n", "def connect(config):\n    sum(range(50_000_000))\n"))
    write("slow.json", {"servers": ONE_SERVER, "lock": polling("steady") | {"driver": "slow.py"}})
    awaited = {r"set-up of \S*slow.py takes [\d.]+ s, and runs again", r"planning the runs; \d+ simulations? so far"}
    with start("test", "slow.json", "--budget=1runs", "--jobs=1") as test:
        while awaited and (line := test.stdout.readline()):
            awaited = {pattern for pattern in awaited if not re.search(pattern, line)}
    assert not awaited
