"""Checks that a printed cause is needed for its harm, with locks that have two mistakes.

The audit knows which change of the code each remedy asks for. It makes that change, and repeats the run. The harm must
be gone. It may stay only if each mistake causes it alone, because the remedy is then needed too.
"""

import functools
import itertools
from typing import Any, NamedTuple

from harness.locks import DELETE, ONE_SERVER, RENEW, driver, protocol, works
from harness.program import ANY_VERDICT, enter_new_folder, holdfast, write

Json = dict[str, Any]
Mistakes = frozenset[str]

# Words of a remedy, and the mistakes that a programmer removes by following it.
REMEDIES = {
    "Give every acquire its own random token": {"constant-token"},
    "Use a new token for each": {"constant-token"},
    "Create the key only with SET NX": {"look-then-set"},
    "and fail if that is refused": {"ignores-refusal"},
    "Set the value and the TTL in one command": {"setnx-then-expire"},
    "Give the key the whole lease": {"short-ttl"},
    "Give the key the TTL that the caller asked for": {"long-ttl"},
    "Check the unit": {"long-ttl"},
    "Report success only if the reply confirms the write": {"ignores-refusal", "error-is-success"},
    "Treat an error or a timeout as a failure": {"error-is-success"},
    "Measure the time since the request was sent": {"accepts-late-reply"},
    "Compare the caller's own token and delete only its key": {"bare-del", "get-then-del"},
    "Delete the key on every server": {"no-del"},
    "Write an existing key only in a script": {"renews-by-set", "bare-pexpire"},
    "Renew in a script that compares the token": {"renews-by-set", "bare-pexpire"},
    "Set the TTL only together with the key": {"bare-pexpire", "setnx-then-expire"},
    "Keep renewing": {"stops-after-error"},
    "Stop the watchdog before the release": {"renews-after-release"},
}
MISTAKES = sorted(set().union(*REMEDIES.values()))
ONLY_IN_CODE = {"error-is-success", "renews-after-release"}  # No protocol can make these.
# No lock has two mistakes of one group, because they are versions of the same line.
ALTERNATIVES = [{"look-then-set", "setnx-then-expire"}, {"short-ttl", "long-ttl"}, {"bare-del", "get-then-del", "no-del"},
                {"renews-by-set", "bare-pexpire"}]

LATE_REPLIES = {"partition": ["A", "n1"], "mode": "buffer", "direction": "to_client", "for": "2500ms"}
PAIR = {"A": works("1s"), "B": works("1s", "300ms")}
LATE_HOLDER = {"A": works("1s"), "B": works("3s", "300ms"), "C": works("1s", "2600ms")}
LONG_JOB = {"A": works("5s"), "B": works("2s", "300ms")}
SCENARIOS: dict[str, Json] = {
    "race": {"clients": {"A": works("1s"), "B": works("1s")}},
    "race-in-one-process": {"clients": {"A": works("1s"), "B": {"process": "A", "steps": works("1s")}}},
    "handover": {"clients": PAIR},
    "late-release": {"clients": LATE_HOLDER,
                     "faults": [{"pause": "A", "for": "2500ms", "on": {"client": "A", "point": "before_release"}}]},
    "slow-release": {"clients": {**LATE_HOLDER, "A": works("100ms")}, "faults": [{**LATE_REPLIES, "at": "50ms"}]},
    "late-renewal": {"clients": {**LATE_HOLDER, "A": works("5s")}, "faults": [{"pause": "A", "at": "100ms", "for": "3s"}]},
    "crash": {"clients": PAIR, "faults": [{"crash": "A", "at": "100us"}]},
    "error-in-acquire": {"clients": PAIR,
                         "faults": [{"error": "n1", "text": "OOM", "client": "B", "at": "200ms", "for": "300ms"}]},
    "error-in-renewal": {"clients": LONG_JOB,
                         "faults": [{"error": "n1", "text": "OOM", "client": "A", "at": "450ms", "for": "100ms"}]},
    "late-reply": {"clients": {**PAIR, "B": works("3s", "300ms")}, "faults": [{**LATE_REPLIES, "at": "0s"}]},
}


def pairs(kind: str) -> list[Mistakes]:
    mistakes = [one for one in MISTAKES if kind == "driver" or one not in ONLY_IN_CODE]
    return [frozenset(pair) for pair in itertools.combinations(mistakes, 2)
            if not any(set(pair) <= group for group in ALTERNATIVES)]


def as_protocol(mistakes: Mistakes) -> Json:
    """Returns the protocol that sends what fixtures/locks/many_mistakes.py does."""
    def version(correct: Any, **wrong: Any) -> Any:
        return next((one for name, one in wrong.items() if name.replace("_", "-") in mistakes), correct)

    def step(*words: str, **rest: Any) -> Json:
        return {"send": [words[0], "$key", *words[1:]], **rest}

    ttl = version("$lease_ms", short_ttl="200", long_ttl="2000000")
    acquire = version([step("SET", "$token", "NX", "PX", ttl, expect="OK")],
                      look_then_set=[step("GET", expect=None), step("SET", "$token", "PX", ttl)],
                      setnx_then_expire=[step("SETNX", "$token", expect=1), step("PEXPIRE", ttl)])
    if "ignores-refusal" in mistakes:
        acquire = [{"send": one["send"]} for one in acquire]
    return protocol(
        acquire=acquire, token=version("per_call", constant_token="constant"), every="500ms",
        check_elapsed="accepts-late-reply" not in mistakes, renew_after_error="stops-after-error" not in mistakes,
        renew=version([RENEW | {"args": ["$token", ttl]}], renews_by_set=[step("SET", "$token", "PX", ttl)],
                      bare_pexpire=[step("PEXPIRE", ttl, expect=1)]),
        release=version([DELETE], bare_del=[step("DEL")], get_then_del=[step("GET", expect="$token"), step("DEL")],
                        no_del=[step("EXISTS")]))


class Bug(NamedTuple):
    cause: str
    remedy: str


@functools.cache
def bugs_of(kind: str, mistakes: Mistakes) -> dict[tuple[str, str], Bug]:
    """Runs all scenarios, and returns the bug that each prints for each violated property."""
    enter_new_folder()
    lock = driver("many_mistakes", watchdog=True, mistakes=" ".join(mistakes)) if kind == "driver" else as_protocol(mistakes)
    for name, scenario in SCENARIOS.items():
        write(f"{name}.json", {"servers": ONE_SERVER, "lock": {"ttl": "2s", "retry": "250ms", **lock}, "until": "20s",
                               **scenario})

    bugs = {}
    for scenario in holdfast("run . --seeds 1 --jobs=1 --allow-exec", status=ANY_VERDICT).scenarios:
        for run in scenario["violations"]:
            label = run["labels"][0]
            if label["label"] == "bug":
                bugs[scenario["name"], run["explanation"]["check"]] = Bug(label["name"], label.get("remedy", ""))
    return bugs


def complaint_about(kind: str, mistakes: Mistakes, harm: tuple[str, str], remedy: str) -> str:
    """Returns what is wrong with the remedy for a scenario's harm, or an empty string."""
    removed = mistakes & {one for words, corrected in REMEDIES.items() if words in remedy for one in corrected}
    if not removed:
        return "the lock already does that"
    if harm not in bugs_of(kind, mistakes - removed):
        return ""
    is_needed_too = harm in bugs_of(kind, removed) and harm not in bugs_of(kind, frozenset())
    return "" if is_needed_too else "the harm stays"


def audit(kind: str, mistakes: Mistakes) -> tuple[int, list[str]]:
    """Returns the number of remedies that it has applied, and the complaints."""
    advised = {harm: bug for harm, bug in bugs_of(kind, mistakes).items() if bug.remedy}
    return len(advised), [f"{harm}: {bug}: {complaint}" for harm, bug in advised.items()
                          if (complaint := complaint_about(kind, mistakes, harm, bug.remedy))]
