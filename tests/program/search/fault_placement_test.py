"""The search places the fault that a mistake needs, and follows the mistake to its harm."""

import re

import pytest
from harness.locks import SET, THREE_MASTERS, assert_bug, driver, flawed, home_made, judge, protocol, search, service
from harness.program import LOCKS


@pytest.mark.long
def test_deadline_of_an_extension_is_followed_to_its_harm():
    assert_bug(search(driver("one_mistake", mistake="extends-from-reply"), "--faults pause"), "wrong-deadline")


@pytest.mark.long
def test_protected_code_throws():
    assert_bug(search(driver("one_mistake", mistake="no-finally", with_block=True)), "key-left-behind")
    assert search(driver("one_mistake", with_block=True)).status == 0


def test_each_key_is_evicted_alone():
    assert_bug(search(driver("receipt_key"), "--faults evict"), "deleted-by-non-owner")


@pytest.mark.long
def test_minority_replies_with_errors():
    result = search(flawed(mistake="error-fails-attempt"), "--faults error", servers=THREE_MASTERS)
    assert_bug(result, "progress", "n3")


def test_lead_is_a_bug_only_with_harm():
    long_ttl = protocol(acquire=[{**SET, "send": SET["send"][:-2] + ["EX", "$lease_ms"]}])
    harmless = search(long_ttl)
    assert (harmless.status, harmless.labels) == (0, {"long-ttl"})
    result = search(long_ttl, "--faults crash")
    assert_bug(result, "long-ttl")
    assert result.searches[0]["runs"] == 1


@pytest.mark.drivers
@pytest.mark.parametrize("retry", ["200ms", "2500ms"])
def test_acquire_that_ran_twice_is_followed_to_its_harm_however_late_it_is_repeated(retry):
    def counting(**options):
        lock = {"driver": str(LOCKS / "planted/hold-count.js"), "ttl": "3s", "retry": retry, "options": options}
        return search(lock, "--faults drop_reply")

    assert_bug(counting(mistake="double-count"), "acquire-ran-twice")
    assert counting().status == 0


@pytest.mark.parametrize("fault", ["drop_reply", "error"])
@pytest.mark.parametrize(("ttl_ms", "wait_s", "release_errors"),
                         [(2000, 0, "hidden"), pytest.param(10000, 10, "raised", marks=pytest.mark.long)])
def test_leftover_hold_count_is_followed_through_later_turns_of_its_owner(fault, ttl_ms, wait_s, release_errors):
    def counted_by(side):
        env = {"COUNTED_BY": side, "TTL_MS": str(ttl_ms), "WAIT_S": str(wait_s), "RELEASE_ERRORS": release_errors}
        lock = {"driver": str(LOCKS / "counts_holds.py"), "ttl": f"{ttl_ms}ms", "env": env}
        return search(lock, f"--faults {fault} --max-faults 1")

    assert_bug(counted_by("server"), "key-left-behind", "let the client count the holds")
    assert counted_by("client").status == 0


def test_lead_of_a_random_run_can_be_replayed():
    # A server with the name of a generated client turns the planned trials off.
    result = search({"protocol": "setnx-only", "ttl": "2s"}, "--budget 3runs", servers={"N": {}})
    assert_bug(result, "key-without-ttl")


@pytest.mark.long
def test_command_on_an_error_path_is_a_site():
    result = search(flawed(mistake="cleans-up-by-get-then-del"), "--faults drop_reply,pause")
    assert_bug(result, "deleted-by-non-owner")


@pytest.mark.long
def test_error_hits_only_the_release():
    result = judge("test --faults error --max-faults 1", service("renews-until-gone", watchdog=True))
    assert "zombie-renewal" in result.bugs


def assert_one_bug(result, *phrases):
    assert (result.status, len(result.bugs)) == (1, 1)
    for phrase in phrases:
        assert re.search(phrase, result.text)


@pytest.mark.long
def test_stall_is_confirmed_within_the_fault_filter():
    assert_one_bug(search(service("busy-after-loss"), "--faults pause"), "a blocked lock")


@pytest.mark.long
def test_search_goes_on_until_it_can_name_the_cause():
    result = search(home_made("setnx-then-expire"), "--faults pause,crash")
    assert result.bugs == {"key-without-ttl"}
    assert re.search(r"\| return self.client.setnx.* remedy Set the value and the TTL", result.text)


@pytest.mark.drivers
@pytest.mark.parametrize("tries_once", [False, True])
def test_callers_of_a_lock_that_tries_once_ask_again(tries_once):
    result = judge("test --faults pause", flawed(mistake="get-then-del", once=tries_once))
    assert result.bugs == {"deleted-by-non-owner"}
    assert "pause" in result.labels


@pytest.mark.drivers
@pytest.mark.parametrize("options, bugs", [({"mistake": "failure-leaks-connection"}, {"progress"}), ({}, set())])
def test_failures_add_up_in_a_long_outage(options, bugs):  # redlock-universal 0.8.2
    result = judge("test --faults error", flawed(**options))
    assert result.bugs == bugs


@pytest.mark.parametrize("mistake", [True, False])
def test_acquire_is_tried_straight_after_a_failed_release(mistake):
    result = search(driver("trusts_last_acquire", mistake=mistake), "--faults drop_reply")
    assert result.bugs == ({"granted-without-quorum"} if mistake else set())
    assert "remedy" not in result.text or not mistake  # The lock does check each reply that it gets.
