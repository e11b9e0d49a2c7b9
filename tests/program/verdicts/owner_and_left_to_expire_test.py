"""Locks that declare "owner" or "left_to_expire"."""

import pytest
from harness.locks import run, search, service, turn

pytestmark = pytest.mark.fixes(False)


def assert_needs(variant, setting):
    """Expects a bug, and a whole search without one once the setting is declared."""
    undeclared = search(service(variant))
    assert undeclared.status == 1
    declared = search(service(variant, **setting), "")
    assert declared.status == 0


@pytest.mark.long
def test_process_is_the_owner():
    assert_needs("process-is-owner", {"owner": "process"})


@pytest.mark.long
def test_key_is_left_to_expire():
    assert_needs("left-to-expire", {"left_to_expire": True})


def test_shape_excuses_no_other_mistake():
    result = search(service("no-ttl", owner="process", left_to_expire=True), "--faults crash")
    assert result.bugs == {"key-without-ttl"}
    assert " setting " not in result.text


def test_leftover_key_of_the_process_is_no_new_lease():
    result = search(service("adopts-own-key", owner="process"), "--faults error")
    assert result.status == 1
    assert "two clients held" in result.text


def test_shape_that_would_be_ignored_is_an_error():
    shared = {"A": turn(), "B": {"process": "A", "steps": turn()}}
    for lock, keys in (({"owner": "process"}, {}), ({"left_to_expire": True}, {}),
                       (service(owner="process"), {"clients": shared})):
        run(lock, status=2, **keys)
