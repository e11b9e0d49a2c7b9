"""The search places callers and keys so that they suffer from mistakes in shared state."""

import re

import pytest
from harness.locks import driver, flawed, judge, search, service, shared_state


@pytest.mark.long
def test_correct_lock_passes():
    result = search(shared_state(), "--faults delay")
    assert (result.status, result.bugs) == (0, set())


def assert_red(result, *phrases):
    assert result.status == 1
    assert result.bugs
    for phrase in phrases:
        assert re.search(phrase, result.text)


@pytest.mark.long
def test_late_release_must_not_use_another_callers_token():
    assert_red(search(shared_state("token-per-key")), "needs no fault")


@pytest.mark.long
def test_refused_try_must_leave_nothing_behind():
    assert_red(search(shared_state("refusal-leaks")), "needs no fault")


@pytest.mark.long
def test_release_may_overlap_the_next_acquire():
    assert_red(search(shared_state("forgets-after-reply"), "--faults delay"))


@pytest.mark.long
def test_lock_that_forgets_its_first_key_is_not_taken_for_one_with_a_fixed_key():
    assert_red(search(shared_state("remembers-last-key", watchdog=True)), "needs no fault")


@pytest.mark.long
def test_keys_may_contain_a_colon():
    assert_red(search(shared_state("cuts-key-at-colon")), "jobs:4")


@pytest.mark.long
def test_readers_of_one_process_must_not_share_their_entry():
    assert_red(search(driver("readers_and_sets", mistake="readers-share-id")), "needs no fault")


def test_acquire_of_several_keys_must_lock_each():
    assert_red(search(driver("readers_and_sets", mistake="locks-first-key")), "needs no fault")


@pytest.mark.long
def test_correct_lock_with_readers_and_sets_of_keys_passes():
    search(driver("readers_and_sets", mistake=""), status=0)


@pytest.mark.long
def test_two_of_many_keys_must_not_collide():
    assert_red(search(shared_state("stripes")), "(jobs:|task-)[0-9]{5}")


@pytest.mark.long
def test_correct_service_passes_its_whole_search():
    search(service(watchdog=True), "", status=0)


def assert_one_bug(result, *phrases):
    assert (result.status, len(result.bugs)) == (1, 1)
    for phrase in phrases:
        assert re.search(phrase, result.text)


def test_watchdog_must_renew_each_key_of_its_process():
    assert_one_bug(search(service("renews-last-key", watchdog=True)), "needs no fault")


@pytest.mark.long
@pytest.mark.parametrize("variant", ["fixed-key", "keeps-first-key", "one-key-at-a-time"])
def test_fixed_key_is_no_bug(variant):
    result = search(service(variant))
    assert result.status == 0
    assert "second key It could not be locked" in result.text


def test_held_must_not_be_true_long_after_a_rival():
    assert_one_bug(search(service("held-is-a-flag")), "held-after-loss", r"was told by held\(\) that it still had")


@pytest.mark.drivers
@pytest.mark.parametrize("options, is_found", [({"mistake": "quitter-drops-state"}, True), ({}, False)])
def test_quitter_is_alone_with_the_holder_in_its_process(options, is_found):  # rueidis 1.0.11
    result = judge("test --max-faults 0", flawed(**options))
    assert ("bounded-calls" in result.bugs) == is_found
