"""Decides whether Holdfast was right about an entry. README.md states the rules."""

import dataclasses
import enum


class Outcome(enum.Enum):
    RIGHT = "located"
    SEPARATED = "separated"
    MISSED = "missed"
    BOTH_VERSIONS = "both versions accused"
    FALSE_BUG = "found, with a false bug"
    TOO_SLOW = "too slow"
    UNDECIDED = "undecided"


@dataclasses.dataclass
class Score:
    outcome: Outcome
    first_run: int = 0  # Of the matching finding, or 0.
    label: str = ""  # Of that finding: "bug" or "weakness".
    # The other findings of a search, each as (version, finding).
    false: list = dataclasses.field(default_factory=list)
    undecided: list = dataclasses.field(default_factory=list)

    def is_right_as(self, label):
        """Returns true if Holdfast told the two versions apart, and by a finding with this label."""
        return self.outcome in (Outcome.RIGHT, Outcome.SEPARATED) and self.label == label


def matches(entry, finding):
    """Returns true if a search's finding has the entry's cause, or is a bug with the entry's harm."""
    return finding.cause in entry.causes or (finding.label == "bug" and finding.property in entry.causes)


def remains(finding, fixed):
    """Returns true if the fixed version has the same finding, with a label that is no milder."""
    return any((one.cause, one.call) == (finding.cause, finding.call) and one.label in ("bug", finding.label)
               for one in fixed)


def decision_about(library, version, finding):
    """Returns the recorded decision, or None."""
    return next((one for one in library.decisions if version in one.versions
                 and (one.cause, one.call) == (finding.cause, finding.call)), None)


def score_search(entry, broken, fixed, are_complete=(True, True)):
    """Scores the findings of the searches in the broken and in the fixed version."""
    score = Score(Outcome.RIGHT)
    for version, findings in ((entry.broken, broken), (entry.fixed, fixed)):
        for finding in findings:
            decision = decision_about(entry.library, version, finding)
            is_reported_bug = matches(entry, finding) and not remains(finding, fixed)
            if decision and not decision.real:
                score.false.append((version, finding))
            elif not decision and not is_reported_bug:
                score.undecided.append((version, finding))

    # A finding that has the right words for a false reason has not found the bug.
    found = [one for one in broken if matches(entry, one) and (entry.broken, one) not in score.false]
    distinct = [one for one in found if not remains(one, fixed)]
    # Only a bug makes the test red, so it goes before a weakness, even one that blames the right call.
    best = min(distinct or found, default=None,
               key=lambda one: (one.label != "bug", one.call != entry.call, one.first_run))
    if best:
        score.first_run, score.label = best.first_run, best.label

    if not found:
        score.outcome = Outcome.MISSED if are_complete[0] else Outcome.TOO_SLOW
    elif not distinct:
        score.outcome = Outcome.BOTH_VERSIONS
    elif any(finding.label == "bug" for _, finding in score.false):
        score.outcome = Outcome.FALSE_BUG
    elif not all(are_complete):
        score.outcome = Outcome.TOO_SLOW
    elif any(finding.label == "bug" for _, finding in score.undecided):
        score.outcome = Outcome.UNDECIDED
    elif best.call != entry.call:
        score.outcome = Outcome.SEPARATED
    return score


def score_scenario(entry, broken, fixed):
    """Scores the labels that the hand-written scenario got with each version.

    The scenario is about one mistake, so any bug in the fixed version counts against Holdfast
    unless a decision says that it is real.
    """
    def causes(findings):
        return {finding.cause for finding in findings}

    def is_real(version, finding):
        return any(one.real and version in one.versions and one.cause == finding.cause
                   for one in entry.library.decisions)

    found = causes(broken) & set(entry.causes)
    if not found:
        return Score(Outcome.MISSED)
    if found <= causes(fixed):
        return Score(Outcome.BOTH_VERSIONS)
    if any(finding.label == "bug" and not is_real(entry.fixed, finding) for finding in fixed):
        return Score(Outcome.FALSE_BUG)
    is_bug = any(finding.label == "bug" and finding.cause in found - causes(fixed) for finding in broken)
    return Score(Outcome.RIGHT, label="bug" if is_bug else "weakness")
