"""Which mistake a violation is put down to, if several could explain it."""

import re

import pytest
from harness.locks import (THREE_MASTERS, assert_bug, assert_label, assert_separates, driver, explain, explain_split_vote,
                           flawed, home_made, judge, protocol, run, search, turn, works)
from harness.program import ANY_VERDICT, LOCKS, assert_golden, holdfast, read, read_json, write

pytestmark = pytest.mark.fixes(False)


def test_ttl_margin_is_a_note_that_hides_nothing():  # go-zero 1.3.1
    clients = {"A": turn(), "B": turn("200ms")}
    assert_separates("release-does-nothing", "key-left-behind", options={"margin": 1.0}, clients=clients)
    assert "keys get up to 1 s more than the lease" in run(flawed(margin=1.0), clients=clients).text
    assert_label(run(flawed(margin=60.0), clients=clients), "long-ttl")


def test_error_taken_for_success_is_no_shared_token():
    result = run(flawed(mistake="error-is-success", constant_token=True),
                 clients={"A": works("1s", "0s", "0s"), "B": turn("500ms")},
                 faults=[{"error": "n1", "text": "OOM", "client": "B", "at": "400ms", "for": "200ms"}])
    assert_label(result, "granted-without-reply")


def test_callers_of_one_process_may_share_a_token():
    clients = {"A": works("1s", "0s", "0s"), "B": {"process": "A", "steps": turn("500ms")}}
    result = run(flawed(mistake="reenters-by-token", constant_token=True), clients=clients)
    assert result.bugs == {"shared-token"}


def test_keys_that_two_callers_set_at_once_with_one_token_show_a_shared_token():
    # After the pause, B's late DEL and the next attempts of A and C are sent in the same instant.
    clients = {"A": turn("1s"), "B": {"process": "A", "steps": works("1.5s", "0s", "0s")},
               "C": {"process": "A", "steps": turn("1s")}}
    pause = {"pause": "A", "on": {"client": "A", "point": "before_release"}, "for": "1s"}

    def bugs(protocol):  # A report has only the first seed that violates a property.
        return {bug for seed in range(1, 16) for bug in judge(
            f"run --seed {seed} --seeds 1", {"protocol": protocol}, clients=clients, faults=[pause]).bugs}

    # Where nothing records which of the two has set the key, the bug has no cause.
    assert bugs("constant-value") == {"shared-token", "mutual-exclusion"}
    assert not bugs("set-nx-px")


def test_equal_writes_of_two_callers_show_a_shared_token():
    clients = {"A": turn(), "B": {"process": "A", "steps": turn()}}
    bugs = run(driver("hard_to_explain", design="reenters_per_process"), clients=clients).bugs
    # With Debian 13's redis-py, the callers of both scripts are unknown, so the failed release gets no cause.
    assert bugs in ({"shared-token"}, {"shared-token", "undisturbed-hold"})


@pytest.mark.parametrize("reports_token", [True, False])
@pytest.mark.parametrize("compares_token", [True, False])
def test_loser_of_a_split_vote_in_one_process_may_delete_only_its_own_keys(compares_token, reports_token):
    source = read(LOCKS / "planted/redlock.py")
    if not reports_token:
        source = source.replace("token=token,", "")
    if not compares_token:
        source = source.replace("node.eval(RELEASE, 1, key, token)", "node.delete(key)")
    write("redlock.py", source)
    write("case.json", {"servers": THREE_MASTERS, "lock": {"driver": "./redlock.py", "ttl": "3s"},
                        "clients": {"A": turn(), "B": {"process": "A", "steps": turn()}}})
    result = holdfast("run case.json --allow-exec --seeds 40 --jobs=1", status=ANY_VERDICT)
    assert ("non-owner-write" in result.output) != compares_token


def test_clean_up_of_an_attempt_is_not_put_down_to_the_release_of_another_caller():
    # B's attempts and clean-ups wait at the paused n2, and one of them is sent during A's release.
    result = run({"protocol": "redlock-wall-clock"}, servers=THREE_MASTERS,
                 clients={"A": works("4.3s"), "B": {"process": "A", "steps": works("3s", "3.9s")}, "C": works("3s", "300ms")},
                 faults=[{"pause": "n2", "at": "4s", "for": "3s"}, {"pause": "n3", "at": "2.04s", "for": "3s"}])
    assert "mutual-exclusion" in result.output and "non-owner-write" not in result.output


@pytest.mark.long
@pytest.mark.parametrize("reports_token", [False, True])
def test_retry_with_the_same_token_is_no_shared_token(reports_token):  # rslock 0.2.2
    bugs = {bug for seed in range(1, 5) for bug in explain_split_vote(seed, reports_token=reports_token).bugs}
    assert bugs and "shared-token" not in bugs


# The first release in the process of A sends GET, and its DEL then arrives at 3.5 s, during A's next lease.
LATE_DEL = [{"delay": ["A", "n1"], "by": "3s", "for": "5ms", "on": {"client": "A", "point": "protocol_step"}}]


def test_late_delete_belongs_to_the_caller_that_was_releasing():
    clients = {"A": works("1.5s", "2.5s"), "B": {"process": "A", "steps": turn()}, "C": turn("3.6s")}
    assert run({"protocol": "get-then-del"}, clients=clients, faults=LATE_DEL).bugs == {"deleted-by-non-owner"}


@pytest.mark.fixes(True)
def test_new_tokens_are_no_remedy_for_a_late_delete_without_a_token():
    clients = {"A": turn() + works("1.5s", "1.9s"), "C": turn("3.6s")}
    result = run({"protocol": "get-then-del"}, clients=clients, faults=LATE_DEL)
    assert_bug(result, "deleted-by-owner", "delete only its key, in one script")
    assert "Use a new token" not in result.text


def test_failed_release_does_not_deny_an_earlier_fault_in_the_lease():
    clients = {"A": works("1.5s", "2.5s"), "B": {"process": "A", "steps": turn()}}
    result = run({"protocol": "get-then-del"}, clients=clients, faults=LATE_DEL)
    assert "failed to release job, although no fault had disturbed that call" in result.text


@pytest.mark.long
@pytest.mark.fixes(True)
def test_acquire_that_reuses_its_old_key():
    result = search(driver("hard_to_explain", design="reuses_old_key"), "--faults error --max-faults 1")
    assert result.bugs == {"reused-old-key"}
    assert_golden("remedy_for_a_reused_key", result.paragraph("remedy"))


def try_once(start, *steps):
    return [{"sleep": start}, {"acquire": "job", "on_failure": "skip"}, *steps, {"release": "job"}]


@pytest.mark.fixes(True)
def test_refused_acquire_is_no_watchdog():
    retry = {"acquire": "job", "wait": "10s", "on_failure": "retry"}
    result = run(driver("hard_to_explain", design="refusal_extends"),
                 clients={"A": [*try_once("0s"), retry, {"release": "job"}]})
    assert result.bugs == {"extended-by-non-owner"}
    assert_golden("remedy_for_a_refusal_that_extends", result.paragraph("remedy"))


@pytest.mark.long
@pytest.mark.fixes(True)
def test_pool_of_tokens_gets_its_run_and_no_guess():
    result = judge("test --faults pause --max-faults 1", driver("hard_to_explain", design="token_pool") | {"permits": 2})
    assert (result.status, result.bugs) == (1, {"mutual-exclusion"})
    assert result.text.count("BUG:") == 1
    assert "RPUSH job:free permit2" in result.text
    assert not re.search(" remedy |'s permit", result.text)


def test_error_that_is_taken_for_success_has_its_own_cause():
    result = judge("test --faults partition", home_made("error-is-success"))
    assert_label(result, "granted-without-reply", r"\| return self.client.set\(")


@pytest.mark.fixes(True)
def test_command_after_the_harm_is_not_its_cause():
    result = run(home_made("ignores-failed-renewals", watchdog=True), clients={"A": works("9s"), "B": turn("1s")},
                 faults=[{"partition": ["A", "n1"], "at": "100ms", "for": "7s"}])
    assert result.bugs == {"loss-notification"}
    assert_golden("remedy_for_ignored_renewals", result.paragraph("remedy"))


def test_mistake_that_hits_a_holder_without_a_lease_is_a_weakness():
    stall = {"partition": ["B", "n1"], "mode": "buffer", "on": {"client": "B", "point": "command_sent"},
             "for": "2500ms"}
    result = run(home_made("token-from-clock", timeout=9.0), faults=[stall],
                 clients={"A": works("3s"), "B": works("1500ms"), "C": turn("3100ms")})
    assert_label(result, "shared-token")
    assert not result.bugs


def test_shared_token_is_no_cause_of_a_delete_that_compares_nothing():
    clients = {"A": works("3s"), "B": works("1500ms", "100ms"), "C": turn("3100ms")}
    for release, cause in (("bare-del", "deleted-by-non-owner"), ("get-then-del", "shared-token")):
        assert run(home_made(f"token-from-clock {release}"), clients=clients).bugs == {cause}


@pytest.mark.parametrize("count, reset", [("INCR", "GETSET 0"), ("INCRBY 1", "SET 0"), ("INCR", "SETEX 2 0")])
def test_equal_counts_are_no_shared_token(count, reset):
    clients = {"A": works("1s"), "B": works("1800ms", "200ms"), "C": works("100ms", "1200ms")}
    result = explain(driver("counting_flag", count=count, reset=reset), clients=clients,
                     faults=[{"evict": "n1", "key": "job", "at": "100ms"}])
    assert result.bugs == {"mutual-exclusion"}


@pytest.mark.long
def test_correct_release_is_not_blamed_for_an_overwritten_key():
    result = judge("test --faults pause", driver("one_mistake", mistake="renews-by-set", watchdog=True))
    assert_bug(result, "overwritten-by-non-owner", "return self.client.set(")
    assert "renewal-recreates-key" in {other["cause"] for other in result.findings[0]["also"]}


def test_refused_caller_has_no_shared_token():
    assert_bug(search(driver("ignores_refusal")), "granted-without-quorum")


def test_write_that_removed_the_ttl_is_blamed():
    assert_bug(search(read_json(LOCKS / "renewal-drops-ttl.json"), ""), "key-without-ttl", "> 3.001 s script")


def test_ttl_of_the_lock_file_is_believed():
    assert_bug(search(driver("one_mistake", mistake="seconds-as-milliseconds")), "short-ttl", "but the lock has a TTL of 2 ms")


def test_release_that_does_not_wait_for_the_protected_code():
    assert_bug(search(driver("one_mistake", mistake="releases-at-once")), "deleted-by-owner", "Wait until the protected code")


@pytest.mark.parametrize("token", ["constant-token", ""])
@pytest.mark.parametrize("rival", [turn(), {"process": "A", "steps": turn()}], ids=["two processes", "one process"])
@pytest.mark.fixes(True)
def test_acquire_that_looks_and_then_sets_is_told_to_use_nx(token, rival):
    result = run(driver("many_mistakes", watchdog=True, mistakes=f"look-then-set {token}"), clients={"A": turn(), "B": rival})
    assert_bug(result, "overwritten-by-non-owner", "Create the key only with SET NX")
    assert result.findings[0]["remedy"] == "Create the key only with SET NX, and fail if that is refused."


def test_shared_token_with_a_bare_delete_needs_both_remedies():
    result = holdfast("run constant-value-late-release --seeds 1 --explain")
    assert "its own random token. Compare the caller's own token and delete only its key" in result.text


def test_renewal_of_another_holders_key_is_no_false_renewal():
    lock = protocol(renew=[{"send": ["PEXPIRE", "$key", "$lease_ms"], "expect": 1}], every="500ms")
    result = run(lock, clients={"A": works("5s"), "B": works("3s", "300ms"), "C": works("1s", "2600ms")},
                 faults=[{"pause": "A", "at": "100ms", "for": "3s"}])
    assert "extended-by-non-owner" in result.bugs and "Report success only" not in result.text


def test_watchdog_is_not_blamed_for_a_delete_of_its_own_process():
    fault = {"drop_reply": ["A", "n1"], "reset": True, "on": {"client": "A", "point": "before_release"}}
    clients = {"A": works("100ms", wait="0s") + works("5s", wait="0s"), "B": works("100ms", "3300ms", "0s")}
    result = explain(driver("late_sweeper", watchdog=True), clients=clients, faults=[fault])
    assert "(deleted-by-owner)" in result.text and "watchdog-gives-up" not in result.text
