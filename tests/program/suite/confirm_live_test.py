"""Real Redis confirms findings and cells."""

import re

import pytest
from harness.locks import search, service
from harness.program import LOCKS, holdfast, write
from harness.tables import FENCED, PLAIN, with_lock

pytestmark = [pytest.mark.long, pytest.mark.live]


def test_crash_at_a_command_is_confirmed():
    assert "real Redis confirmed" in search(service("no-ttl"), "--faults crash --confirm-live").text


def test_pause_at_a_command_is_confirmed():
    lock = {"driver": str(LOCKS / "home_made.py"), "options": {"mistakes": "get-then-del"}}
    assert "real Redis confirmed" in search(lock, "--faults pause --confirm-live").text


def test_crashed_holder_leaves_the_lock_blocked():
    turn = [{"acquire": "job", "wait": "30s"}, {"work": "100ms"}, {"release": "job"}]
    write("crash.json", with_lock(PLAIN, ttl="4s") | {
        "clients": {"A": turn, "B": [{"sleep": "1s"}, *turn]},
        "faults": [{"crash": "A", "on": {"client": "A", "point": "acquired"}}],
    })
    assert "blocked for " in holdfast("run crash.json --world live").output


def test_evidence_is_confirmed():
    write("mylock.json", with_lock(FENCED, ttl="1s"))
    result = holdfast("test --faults pause,crash --confirm-live")
    assert re.search(r"pause +confirmed: two holders, data protected", result.output)
    assert re.search(r"client-crash +[a-z ]+: one holder, data safe", result.output)
    assert re.search(r"power-loss +not run: ", result.output)
