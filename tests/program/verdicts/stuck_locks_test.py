"""Waiters that get the lock late or never."""

import json
import re
from pathlib import Path

import pytest
from harness.locks import assert_bug, assert_label, assert_passes, assert_separates, driver, flawed, judge, plain, run, turn, works
from harness.program import LOCKS, assert_golden, holdfast

pytestmark = pytest.mark.fixes(False)


def test_stall_that_ends_is_told_from_one_that_does_not():  # redlock-universal 0.8.2 and 0.8.5
    scenario = {"clients": {"A": turn() + turn("1s", "320s")}, "until": "330s",
                "faults": [{"error": "n1", "text": "OOM command not allowed", "at": "1s", "for": "2s"}]}
    assert_label(run(flawed(cool_down=1e6), **scenario), "progress")
    assert_label(run(flawed(cool_down=60.0), **scenario), "slow-recovery", "it got the lock at 61")


def test_stall_quotes_the_error():  # aioredlock 0.7.0
    assert_separates("loads-script-once", "progress", "script job -> NOSCRIPT",
                     clients={"A": turn() + turn("300s")}, until="320s",
                     faults=[{"restart": "n1", "at": "1s"}])


def waiter(**options):
    return [{"sleep": "1s"}, {"acquire": "job", "on_failure": "retry", **options}, {"release": "job"}]


def test_caller_retries_at_its_own_interval_with_whole_milliseconds():
    clients = {"A": works("1500ms", "0s", "0s"), "B": waiter(wait="9s", retry="3s")}
    assert_passes(run(plain(wait="once"), clients=clients, requires=["B acquired after 4s"]))


def test_caller_that_retries_seldom_is_stalled_and_sees_the_error():
    result = run(plain(wait="once", breaks=True) | {"ttl": "1h"}, until="5h",
                 clients={"A": waiter(wait="4h", retry="144s"), "B": waiter(wait="4h", retry="144s")})
    assert "progress" in result.bugs
    assert "-> failed: ValueError: the pool is closed" in result.text


def test_busy_waiter_that_gets_the_lock():
    assert_separates("waiter-spins", "busy-loop", clients={"A": turn(), "B": turn("200ms")})


def semaphore(script, remove, permits, status):
    protocol = {"holdfast-protocol": 1, "name": "semaphore", "claim": "deadline",
                "acquire": [{"script": script, "args": ["$token", "$permits", "$lease_ms"], "expect": 1}],
                "release": [{"send": [remove, "$key", "$token"]}]}
    return judge("test --faults=crash", {"protocol": protocol, "permits": permits}, status=status)


@pytest.mark.parametrize("count, add, remove, permits", [("SCARD", "'SADD', KEYS[1], ARGV[1]", "SREM", 4),
                                                         ("HLEN", "'HSET', KEYS[1], ARGV[1], 1", "HDEL", 10)])
def test_waiter_that_renews_dead_permits_is_blamed(count, add, remove, permits):
    result = semaphore(f"""
                local got = redis.call('{count}', KEYS[1]) < tonumber(ARGV[2]) and redis.call({add})
                redis.call('PEXPIRE', KEYS[1], ARGV[3])
                return got""", remove, permits, status=1)
    assert "extended-by-non-owner" in result.output
    assert "PEXPIRE" in result.output


def test_waiter_may_renew_the_key_if_each_permit_expires():
    semaphore("""
            local time = redis.call('TIME')
            local now = time[1] * 1000 + math.floor(time[2] / 1000)
            redis.call('ZREMRANGEBYSCORE', KEYS[1], '-inf', now)
            local got = redis.call('ZCARD', KEYS[1]) < tonumber(ARGV[2])
                and redis.call('ZADD', KEYS[1], now + ARGV[3], ARGV[1])
            redis.call('PEXPIRE', KEYS[1], ARGV[3])
            return got""", "ZREM", 10, status=0)


def test_waiter_that_polls_in_vain_gets_no_time_to_back_off():
    pause = {"pause": "A", "for": "3s", "on": {"client": "A", "point": "command_sent", "command": "acquire RPUSH"}}
    scenario = {"clients": {"A": turn("0s", "60s"), "B": turn("1.5s", "60s")}, "faults": [pause], "until": "20s"}
    stuck = run(driver("polling_lock", waiter="drops-out"), **scenario)
    assert stuck.labels == stuck.bugs == {"progress"}
    assert "still waiting when the run ended, 20 s after its call" in stuck.text
    assert_passes(run(driver("polling_lock", waiter="queues"), **scenario))


def test_health_check_during_a_back_off_is_no_poll():
    result = run(driver("polling_lock", waiter="breaker") | {"ttl": "1s"}, clients={"A": turn("1s", "30s"), "B": turn()},
                 faults=[{"error": "n1", "text": "OOM command not allowed", "at": "990ms", "for": "50ms"}])
    assert result.labels == {"slow-recovery"}


CRASHED_HOLDER = {"clients": {"A": works("800ms", "0s", "0s"), "B": turn("200ms")}, "faults": [{"crash": "A", "at": "500ms"}]}


@pytest.mark.parametrize("more", [[], [{"delay": ["B", "n1"], "by": "1ms", "at": "0s"}]])
def test_expect_must_name_the_bug_whatever_the_faults_are(more):
    scenario = CRASHED_HOLDER | {"faults": CRASHED_HOLDER["faults"] + more}
    run({"protocol": "setnx-only"}, expect="a stuck lock", status=1, **scenario)
    run({"protocol": "setnx-only"}, expect="key-without-ttl causes a stuck lock", status=0, **scenario)


def why_stuck(result):
    """Returns the end of the run's transcript. Cuts times to 10 ms, because newer versions of redis-py connect more slowly."""
    rows = result.scenarios[0]["violations"][0]["explanation"]["run"]["rows"]
    text = "\n".join(f"{row['text']} {row.get('line', '')}" for row in rows)
    return re.sub(r"(\.\d\d)\d s", r"\1 s", text[text.index("Why "):])


def test_report_shows_the_blocking_key_and_its_last_write():
    assert_golden("stuck_behind_a_key", why_stuck(run({"protocol": "setnx-only"}, **CRASHED_HOLDER)))


def test_report_shows_a_counter_and_what_the_release_did():
    result = run(driver("counter_semaphore", mistakes="never-frees"), clients={"A": turn(), "B": turn("1s")})
    assert_golden("stuck_behind_a_counter", why_stuck(result))


def test_report_says_that_the_key_is_free_and_that_the_call_sent_nothing():
    clients = {"A": works("3s") + turn("6s", "0s"), "B": turn("1s", "0s")}
    result = run(driver("home_made", mistakes="busy-after-failed-release"), clients=clients)
    assert_golden("stuck_without_a_key", why_stuck(result))
    assert "location" not in result.scenarios[0]["violations"][0]  # No command shows which line is wrong.


@pytest.mark.parametrize("period, length", [("10m", "23.8 hours"), ("1h", "22.0 hours")])
@pytest.mark.fixes(True)
def test_callers_that_are_refused_for_a_day_are_not_safe(period, length):
    attempt = [{"sleep": period}, {"acquire": "job", "on_failure": "skip"}, {"work": "30s"}, {"release": "job"}]
    scenario = {"clients": {"A": works("30s"), "B": [{"repeat": 150, "steps": attempt}]}, "faults": [{"crash": "A", "at": "10s"}]}
    blocked = run({"ttl": "24h", "watchdog": False}, seeds=5, **scenario)
    assert blocked.scenarios[0]["starved"] and length in blocked.text
    assert "ttl: 30s, watchdog: true" in blocked.scenarios[0]["remedy"]
    assert "starved" not in run({"ttl": "30s", "watchdog": True}, **scenario).scenarios[0]


def test_call_that_throws_before_any_command_shows_its_own_line_although_others_succeed():
    Path("picky.py").write_text((LOCKS / "planted/orphan-renewed.py").read_text().replace(
        "give_up = time.monotonic() + request.wait", "give_up = time.monotonic() + 1 / request.wait"))
    result = run({"driver": str(Path("picky.py").resolve()), "watchdog": True},
                 clients={"A": turn("0s", "0s"), "B": turn("1s", "1s")})
    assert "| give_up = " in holdfast("run case.json --allow-exec --seeds 1 --explain", status=1).output
    assert result.bugs == {"progress"}


def test_dead_holders_key_without_a_ttl_is_a_bug_even_if_the_wait_is_short():
    scenario = {"clients": {"A": works("1500ms"), "B": turn("1200ms", "1s")}, "faults": [{"crash": "A", "at": "1s"}]}
    result = run({"protocol": "setnx-only"}, **scenario)
    assert_bug(result, "key-without-ttl", "has let the waiter try for longer", "A's process crashed at 1.000 s")

    # This key has no TTL either, but its value says when the next client may take it.
    assert not run(driver("timestamp_lock"), **scenario).bugs


@pytest.mark.long
@pytest.mark.live
def test_longer_run_proves_the_stuck_lock_on_real_redis():
    Path("case.json").write_text(json.dumps({
        "servers": {"n1": {}}, "lock": {"protocol": "setnx-only", "ttl": "2s"}, "faults": [{"crash": "A", "at": "1s"}],
        "clients": {"A": works("1500ms"), "B": turn("1200ms", "1s")}}))
    assert "unexpected: a blocked lock" in holdfast("run case.json --world live", status=1).output
