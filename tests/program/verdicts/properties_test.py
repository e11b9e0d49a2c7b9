"""Each property has a lock that violates it, and a correct twin that passes the same scenario."""

import vocabulary
import pytest
from harness.locks import EXTEND, SET, driver, protocol, run, turn, works
from harness.program import CATALOGUE, read, read_json

pytestmark = pytest.mark.fixes(False)

LONG_PAUSE = {"pause": "A", "at": "100ms", "for": "3s"}


def check(mistake, bug, harm, faults=(), watchdog=False, with_block=False, **clients):
    """Expects the bug with the mistake, and none in the same scenario without it."""
    broken, correct = (run(driver("one_mistake", watchdog=watchdog, mistake=one, with_block=with_block),
                           clients=clients, faults=faults)
                       for one in (mistake, ""))
    assert bug in broken.bugs
    assert harm in broken.text
    assert not correct.bugs


def test_mutual_exclusion():
    check("seconds-as-milliseconds", "short-ttl", "two clients held", A=works("3s"), B=turn("1s"))


def test_loss_notification_by_extend():
    check("ignores-refusal", "false-renewal", "successfully extended job, although B", [LONG_PAUSE],
          A=turn("0s", "8s", {"work": "500ms"}, EXTEND, {"work": "1ms"}), B=turn("1s"))


def test_validity():
    # The first turn connects. Since redis-py 5, the late reply would otherwise be that of CLIENT SETINFO.
    late = {"partition": ["A", "n1"], "direction": "to_client", "at": "900ms", "for": "3s"}
    check("accepts-late-reply", "unchecked-validity", "was granted job", [late], A=works("1ms") + turn("1s"))


def test_expired_deadline_of_a_fresh_key_is_no_late_reply():  # redlock 5.0.0-beta.2
    check("counts-from-first-try", "validity", "was granted job",
          A=turn("0s", "8s", {"work": "1.5s"}, EXTEND, {"work": "1.5s"}), B=turn("100ms"))


def test_loss_notification():
    check("ignores-refusal", "loss-notification", "loss-notification", [LONG_PAUSE], watchdog=True,
          A=works("4s"), B=turn("1s"))


def test_token_order():
    check("constant-number", "token-order", "both got fencing token 1", A=turn(), B=turn("100ms"))


def test_undisturbed_hold():
    check("swaps-arguments", "undisturbed-hold", "was told that it had lost", watchdog=True, A=works("3s"))


def test_extend_failed():
    check("extend-throws", "undisturbed-hold", "no such script", A=turn("0s", "8s", {"work": "1.9s"}, EXTEND))


def test_reentry_failed():
    reenters = {"script": "return redis.call('GET', KEYS[1]) == ARGV[1] and 'OK' or redis.call('SET', KEYS[1], ARGV[1], 'NX', 'PX', 2000)",
                "expect": "OK"}
    nested = [{"acquire": "job"}, {"acquire": "job", "wait": "0s"}, {"work": "100ms"}]
    for acquire, bugs in ((SET, {"undisturbed-hold"}), (reenters, set())):
        result = run({**protocol(acquire=[acquire]), "reentrant": True}, clients={"A": nested, "B": turn("50ms", "0s")},
                     until="1s")
        assert (result.status, result.bugs) == (len(bugs), bugs)


def test_release_failed():
    check("releases-other-token", "undisturbed-hold", "failed to release", A=works("1.9s"))


def test_progress_of_one_attempt():
    check("no-finally", "key-left-behind", "nobody else held or wanted it", with_block=True,
          A=turn()[:-1] + [{"release": "job", "throws": True}], B=turn("1s", "0s"))


def test_progress_of_a_waiter():
    check("oversleeps", "progress", "B waited", [{"crash": "A", "at": "200ms"}], A=turn(), B=turn("100ms"))


def test_gives_up_early():
    check("short-wait", "gives-up-early", "could have waited", watchdog=True, A=works("9s"), B=turn("100ms"))


def test_library_crash():
    error = {"error": "n1", "text": "OOM", "client": "A", "at": "500ms", "for": "300ms"}
    for mistake, crashes in (("exits-on-error", True), ("", False)):
        result = run(driver("one_mistake", watchdog=True, mistake=mistake), clients={"A": works("3s"), "B": turn("1s")},
                     faults=[error])
        assert [bug.startswith("library-crash") for bug in result.bugs] == [True] * crashes


def test_bounded_calls():
    check("endless-wait", "bounded-calls", "within its bound", watchdog=True, A=works("5s"), B=turn("1s", "1s"))


def test_every_property_has_a_broken_lock_and_a_correct_twin():
    found = {"final-check", "keeps-working"}  # ../applications has broken and fixed programs.
    found.add("truthful-outcome")  # Only the lock core has it. Its twins are in tests/lockcore/mutants.
    for document in map(read_json, CATALOGUE.rglob("*.json")):
        expect = document.get("expect", "no violation")
        found.update(name for control in document.get("negative_controls", []) for name in control["violates"]
                     if isinstance(expect, str) or expect.get(name) == "holds")  # A phrase forbids what it omits.
    for name in set(vocabulary.names("PROPERTY")) - found:
        assert "def test_" + name.replace("-", "_") in read(__file__), f"{name} needs a test in this file"
