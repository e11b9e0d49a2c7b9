"""Locks that are not a plain acquire and release. A broken twin is one edit of a correct lock."""

import os

import pytest
from harness.locks import assert_passes, run, search, turn
from harness.program import LOCKS, ROOT, read, write

EXAMPLES = ROOT / "scenarios/examples/election"
# Each mistake has the faults that it needs, its bug, and its edit in each language.
MISTAKES = {
    "leader_that_never_reports_a_loss": ("partition", "loss-notification", {
        "py": ("else self.on_loss)", "else lambda: None)"), "js": (": this.onLoss)", ": () => {})")}),
    "leader_that_steps_down_too_late": ("partition", "loss-notification", {
        "py": ("< TRUSTED * self.ttl", "< 10 * self.ttl"), "js": ("< TRUSTED * this.ttlMs", "< 10 * this.ttlMs")}),
    "leader_that_does_not_resign": ("crash", "key-left-behind", {
        "py": ("self.run_script(RESIGN)", "pass"), "js": ("await this.runScript(RESIGN);", "")}),
    "campaign_that_ends_after_an_error": ("error", "progress", {
        "py": ("pass  # The outcome", "return self.report(False)  # The outcome"),
        "js": ("// The outcome", "return this.report(false); // The outcome")}),
    "campaign_that_ends_after_a_loss": ("pause,crash", "progress", {
        "py": ("self.is_leader = is_leader\n", "self.is_leader = is_leader; is_leader or self.stopped.set()\n"),
        "js": ("this.isLeader = isLeader;", "if (!(this.isLeader = isLeader)) this.stopped.abort();")}),
}
LONG_PYTHON, NODE = pytest.param("py", marks=pytest.mark.long), pytest.param("js", marks=pytest.mark.drivers)


def edited(file, old="", new=""):
    assert not old or read(file).count(old) == 1
    write(file.name, read(file).replace(old, new))
    return {"driver": os.path.abspath(file.name)}


def election(language, *edit):
    return edited(EXAMPLES / f"election.{language}", *edit) | {"watchdog": True}


@pytest.mark.parametrize("language", [LONG_PYTHON, NODE])
def test_example_passes(language):
    assert not search(election(language), "", status=0).weaknesses


@pytest.mark.parametrize("language", ["py", NODE])
def test_lone_candidate_wins_without_a_wait_and_leads_for_two_keys(language):
    nested = turn("0s", "0s", {"acquire": "other", "wait": "1ms"}, {"work": "5s"}, {"release": "other"})
    assert_passes(run(election(language), clients={"A": nested, "B": turn("1s")}, requires=["A released", "B acquired"]))


@pytest.mark.parametrize("language", [LONG_PYTHON, NODE])
@pytest.mark.parametrize("mistake", MISTAKES)
def test_mistake_in_an_election_is_found(language, mistake):
    faults, bug, edits = MISTAKES[mistake]
    assert bug in search(election(language, *edits[language]), f"--faults {faults}", status=1).bugs


@pytest.mark.parametrize("language", [LONG_PYTHON, pytest.param("php", marks=pytest.mark.drivers)])
def test_lock_must_release_after_any_error_of_the_protected_code(language):
    file = LOCKS / f"catches_errors.{language}"
    catches_less = {"py": ("except Exception", "except RuntimeError"), "php": ("catch (Throwable", "catch (Exception")}
    search(edited(file), status=0)
    assert "key-left-behind" in search(edited(file, *catches_less[language]), status=1).bugs
