"""What held() and a release may do after the lease is lost."""

import os

import pytest
from harness.locks import HELD, plain, protocol, run, service, turn, works
from harness.program import write

pytestmark = pytest.mark.fixes(False)

IF_FIELD = "return redis.call('HEXISTS', KEYS[1], ARGV[1]) == 1 and %s or 0"
# A reentrant lock that counts its holds in a hash.
ENTER = """if redis.call('EXISTS', KEYS[1]) > redis.call('HEXISTS', KEYS[1], ARGV[1]) then return 0 end
redis.call('HINCRBY', KEYS[1], ARGV[1], 1) return redis.call('PEXPIRE', KEYS[1], 2000)"""
LEAVE = "redis.call('HINCRBY', KEYS[1], ARGV[1], -1) == 0 and redis.call('DEL', KEYS[1])"


def test_held_has_one_lease_to_notice_a_loss():
    soon = {"A": turn("0s", "0s", {"work": "4s"}, HELD), "B": turn("1s")}
    paused = {"A": turn("0s", "0s", {"work": "1s"}, HELD), "B": turn("500ms")}
    assert not run(service("held-is-a-flag"), clients=soon).bugs
    assert not run(service("held-is-a-flag"), clients=paused, faults=[{"pause": "A", "at": "100ms", "for": "9s"}]).bugs


def test_lock_without_held_is_not_asked():
    assert not run(plain(), clients={"A": turn("0s", "0s", {"work": "9s"}, HELD), "B": turn("1s")}).bugs


def test_harm_after_a_skipped_release_is_a_weakness():
    loses = turn("0s", "0s", {"work": "3s"}, HELD)[:-1] + [{"release": "job", "unless_lost": True}]
    clients = {"A": loses + turn("20s", "0s"), "B": turn("1s")}
    broken, correct = (run(service(variant), clients=clients) for variant in ("needs-release", ""))
    assert not broken.bugs
    assert "needs-release" in broken.labels
    assert "needs-release" not in correct.labels


def test_skipped_release_excuses_no_other_process_and_key():
    skips = [{"acquire": "other"}, {"work": "1s"}, {"check_held": "other"}, {"release": "other", "unless_lost": True}]
    nests = turn("5s", "0s", {"acquire": "report"}, {"work": "5s"}, {"release": "report"})
    result = run(service("renews-last-key", watchdog=True), clients={"X": skips, "A": nests, "B": turn("6s")},
                 faults=[{"evict": "n1", "key": "other", "at": "100ms"}])
    assert result.bugs == {"not-renewed"}


def test_release_after_a_late_reentry_may_free_the_lock():
    """The nested acquire finds no key, and starts the count again."""
    counting = protocol(token="process", every="1s",
                        renew=[{"script": IF_FIELD % "redis.call('PEXPIRE', KEYS[1], 2000)", "expect": 1}],
                        acquire=[{"script": ENTER, "expect": 1}], release=[{"script": IF_FIELD % LEAVE}])
    nested = [{"acquire": "job"}, {"extend": "job"}, {"release": "job"}]
    clients = {"A": turn("0s", "0s", {"work": "3s"}, *nested, {"work": "1s"}), "B": turn("3500ms")}
    assert not run(counting | {"watchdog": False}, clients=clients).bugs


def test_library_that_cancels_its_holders_task_has_reported_the_loss():
    write("cancels.py", """import asyncio
from holdfast_driver import Description, Lease

def describe(config):
    return Description(claim="until_lost")

def connect(config):
    async def acquire(request):
        asyncio.get_running_loop().call_later(0.5, asyncio.current_task().cancel)
        return Lease(release=lambda: None)
    return acquire
""")
    clients = {"A": {"abort_on_loss": True, "steps": works("1.5s")}, "B": works("100ms", "1s")}
    assert run({"driver": os.path.abspath("cancels.py")}, clients=clients).labels == {"undisturbed-hold"}
