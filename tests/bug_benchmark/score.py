"""Decides whether Holdfast found an entry's bug. README.md states the rules."""

import dataclasses
import enum


class Outcome(enum.Enum):
    RED = "red by itself"
    RED_AGAINST_BASELINE = "red against the baseline"
    MISSED = "missed"


@dataclasses.dataclass
class Score:
    outcome: Outcome
    detail: str = ""  # The bug's cause, the rows that got worse, or how near a miss was.
    # The bugs of both versions that are not the entry's, each as (version, finding).
    false: list = dataclasses.field(default_factory=list)
    undecided: list = dataclasses.field(default_factory=list)


def matches(entry, finding):
    """Returns true if a finding has the entry's cause, or is a bug with the entry's harm."""
    return finding.cause in entry.causes or (finding.label == "bug" and finding.property in entry.causes)


def remains(finding, fixed):
    """Returns true if the fixed version has the same finding, with a label that is no milder."""
    return any((one.cause, one.call) == (finding.cause, finding.call) and one.label in ("bug", finding.label)
               for one in fixed)


def decision_about(library, version, finding):
    """Returns the recorded decision, or None."""
    return next((one for one in library.decisions if version in one.versions
                 and (one.cause, one.call) == (finding.cause, finding.call)), None)


def score_search(entry, broken, fixed):
    """Scores the Results of the two versions. The broken one was tested against the other's baseline."""
    def is_false(version, finding):
        decision = decision_about(entry.library, version, finding)
        return decision is not None and not decision.real

    # A finding that has the right words for a false reason has not found the bug.
    found = [one for one in broken.findings if matches(entry, one) and not is_false(entry.broken, one)]
    distinct = [one for one in found if not remains(one, fixed.findings)]
    bugs = [one for one in distinct if one.label == "bug"]

    # Only a complete test of the fixed version shows that it lacks the finding.
    if bugs and fixed.is_complete:
        score = Score(Outcome.RED, f"`{bugs[0].cause}`")
    elif broken.worse_rows:
        score = Score(Outcome.RED_AGAINST_BASELINE, ", ".join(broken.worse_rows))
    elif not (broken.is_complete and fixed.is_complete):
        score = Score(Outcome.MISSED, "too slow")
    elif distinct:
        score = Score(Outcome.MISSED, "only a weakness")
    else:
        score = Score(Outcome.MISSED, "the fixed release gets the same finding" if found else "")

    for version, result in ((entry.broken, broken), (entry.fixed, fixed)):
        for finding in result.findings:
            is_of_entry = version == entry.broken and finding in bugs
            if finding.label != "bug" or is_of_entry:
                continue
            if is_false(version, finding):
                score.false.append((version, finding))
            elif not decision_about(entry.library, version, finding):
                score.undecided.append((version, finding))
    return score
