"""When a failed check, a crash or a stall of an application is a bug, and when a weakness."""

import re

import pytest
from harness.applications import COUNTER, COUNTS_MATCH, JOB, SYSTEM_PATH, run_app, shell
from harness.program import holdfast

pytestmark = pytest.mark.applications
WORK = "echo job $(redis-cli INCR jobs)"


def test_label_depends_on_the_fault_that_a_violation_needs():
    app = {"job": "job", "check": COUNTS_MATCH}
    apart = {"A": shell(COUNTER), "B": shell(COUNTER, start="1s")}
    run_app(0, apart, app)
    assert "no-lock" in run_app(1, {"w": shell(COUNTER, count=2)}, app).bugs
    pause = {"pause": "A", "on": {"client": "A", "point": "line_printed"}, "after": "50ms", "for": "2s"}
    assert "breaks-after-pause" in run_app(1, apart, app, faults=[pause]).weaknesses
    steps = {"clock": "n1", "step": "100ms", "every": "10ms"}
    keeps = {"A": shell("echo job; redis-cli SET k v EX 20")}, {"job": "job", "check": "return redis.call('EXISTS', 'k')"}
    assert "breaks-after-clock" in run_app(1, *keeps, faults=[steps]).text


def test_overlap_of_lines_is_only_a_warning():
    clients, app = {"w": shell("echo in; sleep 1; echo out", count=2)}, {"begin": "in", "end": "out"}
    assert "printed-overlap" in run_app(0, clients, app).weaknesses
    crashed = {"A": shell("echo in; sleep 9"), "B": shell("echo in; echo out", start="1s")}
    assert "no violation" in run_app(0, crashed, app, faults=[{"crash": "A", "at": "500ms"}]).text


def test_harmless_foreign_unlock_is_a_bug_only_with_a_key():
    clients = {"A": shell("echo job 1; redis-cli SET k a NX PX 500; sleep 1.2; redis-cli DEL k"),
               "B": shell("redis-cli SET k b NX PX 500", start="1s")}
    assert "deleted-by-non-owner" in run_app(0, clients, {"job": r"job (\d)"}).weaknesses
    assert "deleted-by-non-owner" in run_app(1, clients, {"job": r"job (\d)", "key": "k"}).bugs


def crash_after(nth):
    return [{"crash": "A", "on": {"client": "A", "point": "command_sent", "nth": nth}, "restart_after": "100ms"}]


def test_crash_between_setnx_and_expire_is_a_bug():
    def loop(acquire):
        return {"A": shell(f"while sleep 0.4; do {acquire} && {WORK} && redis-cli DEL k; done")}

    broken = loop("[ $(redis-cli SETNX k 1) = 1 ] && redis-cli EXPIRE k 1")
    assert "key-without-ttl" in run_app(1, broken, JOB, faults=crash_after(5)).bugs
    run_app(0, loop("[ $(redis-cli SET k 1 NX EX 9) ]"), JOB, faults=crash_after(10))


def test_lock_with_a_key_for_each_item_needs_a_ttl_too():
    lock = "k=k$(redis-cli GET jobs)0; [ $(redis-cli SETNX $k 1) = 1 ] && redis-cli EXPIRE $k 1"
    clients = {"A": shell(f"while sleep 0.4; do {lock} && {WORK} && redis-cli DEL $k; done")}
    assert "key-without-ttl" in run_app(1, clients, JOB, faults=crash_after(7)).bugs


def test_mark_of_a_finished_job_needs_no_ttl():
    clients = {"A": shell("while sleep 0.4; do [ $(redis-cli SETNX done 1) = 1 ] && echo job 1; done")}
    run_app(0, clients, {**JOB, "key": "done"}, faults=crash_after(2))


def test_mark_that_would_still_refuse_with_its_ttl_has_harmed_nobody():
    mark = "[ $(redis-cli SETNX done$i 1) = 1 ] && redis-cli EXPIRE done$i 999 && echo job $i"
    clients = {"A": shell(f"while sleep 0.4; do for i in 1 2; do {mark}; done; done")}
    run_app(0, clients, JOB, faults=crash_after(3))


def test_work_must_resume_unless_it_was_finished():
    outage = [{"crash": "n1", "at": "1s", "restart_after": "500ms"}]
    gives_up = shell("while redis-cli PING; do echo job $((i += 1)); sleep 0.3; done; sleep 9")
    assert "work-stops" in run_app(1, {"A": gives_up}, JOB, faults=outage).weaknesses
    run_app(0, {"A": shell("echo job 1; echo job 2; echo job 3; sleep 9")}, JOB, faults=[{**outage[0], "at": "1.2s"}])


def test_death_is_a_bug_only_under_ordinary_conditions():
    clients = {"A": shell("sleep 0.1; (sleep 0.015; kill $$) & redis-cli PING; kill $!; echo job 1")}
    for delay, label in ("10ms", "bug"), ("1s", "weakness"):
        faults = [{"delay": ["A", "n1"], "by": delay, "at": "0s"}]
        assert (label, "program-dies") in [(one["label"], one["name"]) for one in run_app(1, clients, JOB,
                                                                                          faults=faults).findings]


def test_late_start_is_ordinary():
    clients = {"w": shell("sleep 0.1; [ $(redis-cli SET k 1 NX PX 300) ] && echo job 1; true", count=2)}
    run_app(0, clients, JOB)
    assert re.search("BUG: .* pause w2 for .* at 0 s", holdfast("test", status=1, env=SYSTEM_PATH).text)
