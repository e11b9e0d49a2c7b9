"""Decides whether Holdfast was right about an entry. README.md states the rules."""

import dataclasses
import enum


class Outcome(enum.Enum):
    RIGHT = "right"
    MISSED = "missed"
    BOTH_VERSIONS = "both versions accused"
    FALSE_BUG = "found, with a false bug"
    TOO_SLOW = "too slow"
    UNDECIDED = "undecided"


@dataclasses.dataclass
class Score:
    outcome: Outcome
    first_run: int = 0  # Of the matching finding, or 0.
    # The other findings of a search, each as (version, finding).
    false: list = dataclasses.field(default_factory=list)
    undecided: list = dataclasses.field(default_factory=list)


def matches(entry, finding):
    """Returns true if a search's finding has the entry's cause and call."""
    return finding.cause in entry.causes and entry.call == finding.call


def decision_about(library, version, finding):
    """Returns the recorded decision, or None."""
    return next((one for one in library.decisions if version in one.versions
                 and (one.cause, one.call) == (finding.cause, finding.call)), None)


def score_search(entry, broken, fixed, are_complete=(True, True)):
    """Scores the findings of the searches in the broken and in the fixed version."""
    in_fixed = {finding.cause for finding in fixed if matches(entry, finding)}
    score = Score(Outcome.RIGHT)
    for version, findings in ((entry.broken, broken), (entry.fixed, fixed)):
        for finding in findings:
            decision = decision_about(entry.library, version, finding)
            is_reported_bug = matches(entry, finding) and finding.cause not in in_fixed
            if decision and not decision.real:
                score.false.append((version, finding))
            elif not decision and not is_reported_bug:
                score.undecided.append((version, finding))

    # A finding that has the right words for a false reason has not found the bug.
    found = [one for one in broken if matches(entry, one) and (entry.broken, one) not in score.false]
    distinct = [one for one in found if one.cause not in in_fixed]
    score.first_run = min((one.first_run for one in distinct or found), default=0)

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
        return Outcome.MISSED
    if found <= causes(fixed):
        return Outcome.BOTH_VERSIONS
    if any(finding.label == "bug" and not is_real(entry.fixed, finding) for finding in fixed):
        return Outcome.FALSE_BUG
    return Outcome.RIGHT
