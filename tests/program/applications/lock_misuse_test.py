"""The name of each gap between a lock and its data, and code that only looks like one."""

import re
import textwrap

import pytest
from harness.applications import BUY, COUNTS_MATCH, STEPS, SYSTEM_PATH, python, run_app, shell, web
from harness.program import assert_golden, holdfast, write

pytestmark = pytest.mark.applications


def collide(code, first, second, app={"job": "job", "check": COUNTS_MATCH}, limit=9, **keys):
    """Runs two programs of STEPS. The second starts a little later."""
    a, b = (f"LIMIT={limit}; " + "; ".join(map(STEPS.get, steps.split())) for steps in (first, second))
    return run_app(code, {"A": shell(a), "B": shell(b, start="30ms")}, app, **keys)


def test_each_gap_is_named_with_its_step():
    correct = "lock read work write unlock"
    assert "no violation" in collide(0, correct, correct).text
    for name, step, first, second in [
        ("commit-after-unlock", "A SET n 1", "lock read unlock work write", correct),
        ("read-before-lock", "B GET n -> nil", correct, "read lock write unlock"),
        ("expired-under-holder", "A locks k for 500 ms", "lock read dawdle write", correct),
        ("ignored-refusal", "B fails to lock k", correct, "try read write"),
        ("deleted-by-non-owner", "B unlocks k", "lock read work write", "try unlock " + correct),
        ("different-keys", "B locks k2", correct, "other " + correct),
        ("no-lock", "B SET n 1", correct, "read write")]:
        result = collide(1, first, second)
        assert name in result.bugs
        assert re.search(rf" > [\d.]+ {step}", result.text)


def test_job_that_the_next_holder_repeats():
    result = collide(1, "lock write unlock", "lock write unlock", {"job": r"job (\d)"})
    assert "early-unlock" in result.bugs


def test_repeated_job_shows_no_write_of_another_job():
    def worker(job, start):
        return shell(f"redis-cli LPUSH log {job}; redis-cli INCR tries:{job}; echo job {job}", start=start)

    result = run_app(1, {"A": worker(1, "0s"), "B": worker(2, "1s"), "C": worker(1, "2s")}, {"job": r"job (\d)"})
    assert {step["client"] for step in result.scenarios[0]["violations"][0]["requests"]} == {"A", "C"}


def test_failed_check_without_a_gap_gets_no_remedy_and_shows_no_request():
    script = "redis-cli GET n; redis-cli SET n 1; redis-cli DEL n; echo job"
    result = run_app(1, {"A": shell(script), "B": shell(script, start="1s")}, {"job": "job", "check": ["echo", "0"]})
    assert "final-check" in result.bugs
    assert "requests" not in result.scenarios[0]["violations"][0]
    assert_golden("no_proven_remedy", result.paragraph("remedy:"))


def test_slow_dependency_is_a_bug_unless_it_has_a_timeout_or_the_data():
    bank = python("import socket; s = socket.create_server(('', 6379))\n"
                  "while True: c = s.accept()[0]; c.recv(99); c.send(b'+OK\\r\\n')")
    programs = "lock read call write", "work lock read write unlock"
    slow = {"delay": ["A", "bank"], "by": "1s", "direction": "to_client", "for": "5ms",
            "on": {"client": "A", "point": "command_sent", "nth": 3}}
    keys = {"services": {"bank": bank}, "faults": [slow]}
    collide(0, *programs, limit=0.3, **keys)
    assert "call-outlasts-ttl" in collide(1, *programs, **keys).bugs
    assert "call-outlasts-ttl" in holdfast("test app.json", status=1, env=SYSTEM_PATH).bugs
    slow["delay"][1], slow["on"]["nth"] = "n1", 2
    assert "breaks-after-delay" in collide(1, *programs, **keys).weaknesses


def test_gap_without_harm_is_a_weakness_and_the_set_up_is_simulated():
    write("a.sql", "create table t as select 1 n, now() due;")
    script = ("psql -c 'select n from t'; redis-cli SET k 1 NX EX 9; psql -c 'update t set n = 2'; "
              "redis-cli DEL k; echo job")
    check = ["psql", "-XAtc", "select (due between now() - interval '2 min' and now())::int from t, migrated"]
    database = {"postgresql": "a.sql", "setup": ["sh", "-c", 'psql -c "$SQL"'], "env": {"SQL": "select 1 into migrated"}}
    result = run_app(0, {"A": shell(script)}, {"job": "job", "check": check}, services={"db": database})
    assert "read-before-lock" in result.weaknesses


def test_marker_is_not_a_lock():
    write("a.sql", "create table t as select 1 n;")
    turn = "psql -c 'select n from t'; redis-cli SET mailed 1 NX EX 30; psql -c 'update t set n = 2'; echo job"
    result = run_app(0, {"A": shell(f"{turn}; {turn}")}, {"job": "job", "check": ["echo", "1"]},
                     services={"db": {"postgresql": "a.sql"}})
    assert "no violation" in result.text


def test_work_that_runs_out_has_not_stalled():
    shop = web("return (200, '') if store.incr('n') <= 3 else (410, '')", requests=BUY)
    for fault in {"delay": ["A", "n1"], "by": "2ms", "at": "0s"}, {"pause": "A", "at": "600ms", "for": "400ms"}:
        assert "no violation" in run_app(0, {"A": shop}, {"check": "return 1"}, faults=[fault]).text


def test_two_increments_are_no_lost_update():
    clients = {"w": shell("redis-cli GET n; sleep 0.1; redis-cli INCR n; echo job", count=2)}
    assert "final-check" in run_app(1, clients, {"job": "job", "check": "return redis.call('GET', 'n') == '3'"}).bugs


def test_marker_does_not_hide_an_expired_lock():
    script = "redis-cli SET cleaned 1 NX EX 900; redis-cli SET k 1 NX EX 2; sleep {}; echo job 1"
    clients = {"A": shell(script.format(3)), "B": shell(script.format(1), start="2500ms")}
    assert "expired-under-holder" in run_app(1, clients, {"job": r"job (\d)"}, until="5s").bugs


def test_requests_that_sleep_in_one_event_loop_get_no_pattern():
    shop = python(textwrap.dedent("""
            import asyncio, redis; store = redis.Redis()
            async def buy(reader, writer):
                await reader.read(999)
                n = int(store.get("n") or 0)
                await asyncio.sleep(0.5)
                store.set("n", n + 1)
                writer.write(b"HTTP/1.0 200 OK\\r\\n\\r\\n")
                writer.close()
            async def main():
                await (await asyncio.start_server(buy, "0.0.0.0", 8000)).serve_forever()
            asyncio.run(main())"""), requests=BUY)
    result = run_app(1, {"shop": shop}, {"check": "return redis.call('GET', 'n') + 0 == $SUCCEEDED"}, until="1s")
    assert "final-check" in result.bugs
    assert not re.search(r"no-lock|shop #\d", result.text)
