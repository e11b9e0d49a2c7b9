"""Applies each printed remedy to a lock with two mistakes: a sample by default, and all pairs as a long test."""

import needed_causes
import pytest

SAMPLE = [("driver", {"constant-token", "look-then-set"}), ("protocol", {"constant-token", "look-then-set"}),
          ("protocol", {"constant-token", "renews-by-set"}), ("protocol", {"bare-del", "short-ttl"}),
          ("protocol", {"ignores-refusal", "setnx-then-expire"})]


@pytest.mark.parametrize("kind, mistakes", [
    pytest.param(kind, pair, id=f"{kind}-{'+'.join(sorted(pair))}", marks=[] if (kind, pair) in SAMPLE else pytest.mark.long)
    for kind in ("protocol", "driver") for pair in needed_causes.pairs(kind)])
def test_remedy_removes_its_harm(kind, mistakes):
    applied, complaints = needed_causes.audit(kind, mistakes)
    assert not complaints
    assert applied > 0 or (kind, mistakes) not in SAMPLE


@pytest.mark.parametrize("kind", ["protocol", "driver"])
def test_lock_without_a_mistake_has_no_bug(kind):
    assert not needed_causes.bugs_of(kind, frozenset())


@pytest.mark.parametrize("remedy, complaint", [("Give every acquire its own random token.", "the harm stays"),
                                               ("Keep renewing after an error.", "the lock already does that"),
                                               ("Create the key only with SET NX.", "")])
def test_needless_remedy_is_refuted(remedy, complaint):
    mistakes = frozenset({"constant-token", "look-then-set"})
    assert needed_causes.complaint_about("protocol", mistakes, ("race", "mutual-exclusion"), remedy) == complaint
