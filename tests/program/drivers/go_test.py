"""The Go starter."""

import re
import subprocess

import pytest
from harness.program import read
from harness.starters import CANCELLED_HOLD, CRASH, DRIVERS, Starter

pytestmark = pytest.mark.drivers


def test_go_module():
    starter = Starter("go", go_mod=read(DRIVERS / "go/go.mod"), go_sum=read(DRIVERS / "go/go.sum"))
    subprocess.run(["go", "vet", "./..."], check=True)
    starter.assert_line("client.Del(")
    starter.edit("time.Sleep(config.Retry)", "time.Sleep(request.Wait)")
    starter.assert_line("time.Sleep(", CRASH, "blocked at")


def test_go_lock_with_a_callback():
    starter = Starter("go")
    starter.edit("\t\tfor deadline", """return request.Hold(func(body func(context.Context) error) error {
            if locked, err := lock.TryLock(ctx, request.TTL); !locked { return err }
            defer lock.Unlock(context.WithoutCancel(ctx))
            return body(ctx)
        })
        for deadline""")
    starter.assert_line("client.Del(")


def test_go_starter_releases_for_a_cancelled_holder():
    starter = Starter("go")
    starter.edit('Wait: "limited"', 'Wait: "limited", Cancel: true')
    starter.edit("return lock.Unlock(", 'println("cancelled:", ctx.Err() != nil); return lock.Unlock(')
    assert re.search("cancelled: true", starter.check("run --seeds 1 --trace", 0, **CANCELLED_HOLD).output)


def test_go_release_with_the_context_of_a_cancelled_holder_is_a_bug():
    starter = Starter("go")
    starter.edit('Wait: "limited"', 'Wait: "limited", Cancel: true')
    starter.edit("context.WithoutCancel(ctx)", "ctx")
    assert "undisturbed-hold" in starter.check("test --faults cancel --fail-fast", 1).bugs


@pytest.mark.parametrize("code, error, name", [
    ('go func() { panic("the renewal has failed") }()', "the renewal has failed", "panic-the-renewal-has-failed"),
    ("go func() { new(sync.Mutex).Unlock() }()", "unlock of unlocked mutex", "fatal-error-sync-unlock-of"),
    ("close(chan int(nil))", "close of nil channel", "panic-close-of-nil-channel")])
def test_panic_has_its_message_its_line_and_its_own_name(code, error, name):
    starter = Starter("go")
    starter.edit("\tlock.token = rand", f"\t{code}\n\tlock.token = rand")
    assert starter.assert_library_crash(error, code) == f"library-crash-{name}"
