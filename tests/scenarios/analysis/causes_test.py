"""Usage: causes_test.py HOLDFAST [K/N]

Checks that each cause and design limit has an example, and that `holdfast run` gives the example that
name, also after a negligible drift, pause and eviction have been added. The example of an excuse has a
lock without a bug, and a violation that needs the excuse. Each property must have a pair of locks.
Shard K/N runs every Nth example.
"""

import json
import os
import pathlib
import re
import subprocess
import sys
import tempfile

ROOT = pathlib.Path(__file__).resolve().parents[3]
sys.path.append(str(ROOT / "tests/support"))
sys.dont_write_bytecode = True

import vocabulary

os.environ["HOLDFAST_PYTHON"] = "/usr/bin/python3"  # Debian's redis module, whatever else is installed.
SET = ["SET", "$key", "$token", "NX", "PX", "$lease_ms"]
IF_OWNER = "if redis.call('GET', KEYS[1]) == ARGV[1] then return redis.call(%s) end return 0"
RENEW = {"script": IF_OWNER % "'PEXPIRE', KEYS[1], ARGV[2]", "args": ["$token", "$lease_ms"], "expect": 1}
RENEWS = {"renew": [RENEW], "every": "600ms"}


def section(work, start="0s", wait="8s"):
    return [{"sleep": start}, {"acquire": "job", "wait": wait}, {"work": work}, {"release": "job"}]


def scenario(protocol=None, work="4s", faults=(), lock=None, ttl="2s", **keys):
    """Returns a scenario in which A holds a lock with a TTL of 2 s, and B waits for it."""
    complete = {
        "holdfast-protocol": 1,
        "name": "p",
        "claim": "until_lost",
        "acquire": [{"send": SET, "expect": "OK"}],
        "release": [{"script": IF_OWNER % "'DEL', KEYS[1]"}],
        **(protocol or {}),
    }
    return {
        "holdfast": 1,
        "name": "example",
        "description": "An example",
        "servers": {"n1": {}},
        "lock": {"ttl": ttl, **(lock or {"protocol": complete, "request_timeout": "10s"})},
        "clients": {"A": section(work), "B": section("2s", "500ms"), "Z": [{"sleep": "3s"}]},
        "faults": list(faults),
        **keys,
    }


def driver(file, watchdog=False, **options):
    return {"driver": str(ROOT / "tests/drivers" / file), "watchdog": watchdog, "options": options}


def mistaken(mistake, watchdog=False):
    return driver("verdicts/locks/one_mistake.py", watchdog, mistake=mistake)


GIVES_UP = {"acquire": "job", "wait": "0s", "on_failure": "skip"}
LATE_REPLY = {"partition": ["A", "n1"], "direction": "to_client", "at": "0s", "for": "3s"}
# These faults have no bearing on the bugs beside which they appear, and must not excuse them.
OTHER_CLOCK = {"clock": "Z", "rate_ppm": 1, "at": "0s", "for": "1ms"}
OTHER_KEY = {"evict": "n1", "key": "other", "at": "100ms"}
SHORT_PAUSE = {"pause": "A", "at": "600ms", "for": "1ms"}
SLOW_NETWORK = {"latency": {"median": "2ms", "p99": "20ms"}}

# An example is a scenario, or the name of a file in the repository with options for `run`.
EXAMPLES = {
    "shared-token": "constant-value-late-release",
    "overwritten-by-non-owner": scenario(
        {"renew": [{"send": ["SET", "$key", "$token", "PX", "$lease_ms"]}], "every": "600ms"},
        faults=[{"flush": "n1", "at": "100ms"}],
    ),
    "deleted-by-non-owner": "bare-del",
    "extended-by-non-owner": "get-then-expire-race",
    "key-without-ttl": "setnx-expire-crash",
    "reused-old-key": scenario(
        lock=driver("verdicts/locks/hard_to_explain.py", design="reuses_old_key"),
        clients={"A": section("1s", wait="0s") + section("1500ms", "200ms", "0s"), "B": section("1s", "2200ms", "0s")},
        faults=[{"error": "n1", "text": "MISCONF", "writes_only": True, "at": "900ms", "for": "200ms"}],
    ),
    "short-ttl": scenario(
        {"acquire": [{"send": SET[:-1] + ["$lease_s"], "expect": "OK"}]}, "1s", [OTHER_CLOCK]
    ),
    "long-ttl": scenario(
        {"acquire": [{"send": SET[:-2] + ["EX", "$lease_ms"], "expect": "OK"}]}, "1s", [OTHER_CLOCK]
    ),
    "acquire-ran-twice": "acquire-runs-twice",
    "deleted-by-owner": "release-races-retry-one-token",
    "granted-without-quorum": scenario({"acquire": [{"send": SET}]}, "1s", [OTHER_CLOCK]),
    "mutual-exclusion": "semaphore-count-then-add",
    "renewal-recreates-key": "renewal-recreates-evicted-key",
    "wrong-deadline": scenario(
        {"claim": "deadline_from_reply"}, "3s", [{**LATE_REPLY, "for": "400ms"}, OTHER_KEY]
    ),
    "false-renewal": scenario({**RENEWS, "renew": [{"send": ["GET", "$key"]}]}, network=SLOW_NETWORK),
    "not-renewed": scenario({**RENEWS, "every": "3s"}),
    "key-left-behind": "transfer-wrong-release-token",
    "progress": "split-vote-livelock",
    "wait-ignored": scenario(
        {"acquire": [{"send": SET, "expect": "OK"}, {"send": ["WAIT", "1", "50"]}]},
        "1s",
        [{"partition": ["n1", "r"], "at": "0s"}, {"promote": "r", "at": "300ms"}],
        servers={"n1": {}, "r": {"replica_of": "n1"}},
    ),
    "wall-clock": "pxat-client-clock",
    "unchecked-validity": scenario({}, "1s", [LATE_REPLY]),
    "watchdog-gives-up": scenario(
        {**RENEWS, "every": "1200ms", "renew_after_error": True},
        faults=[{"error": "n1", "text": "OOM", "client": "A", "at": "1100ms", "for": "200ms"}],
    ),
    "pause": "gc-pause",
    "long-work": "expiry-during-outage",
    "outage": scenario(RENEWS, faults=[{"partition": ["A", "n1"], "at": "100ms", "for": "5s"}]),
    "late-access": "read-before-lock",
    "failover": "failover-loses-lock",
    "unreachable": scenario(
        lock={"retry": "100ms"},
        clients={"A": section("1s"), "B": section("1s", "3s", "20s")},
        faults=[{"crash": "n1", "at": "2s"}],
    ),
    "restart": "redlock-amnesia",
    "eviction": "flushed-twice",
    "server-clock": "fast-server-clock",
    "client-clock": scenario(
        {"claim": "deadline"}, "1s", [{"clock": "A", "freeze": True, "at": "100ms", "for": "3s"}]
    ),
    "split-vote": "split-vote-livelock --set lock.retry=400ms",
    # No protocol can make the following mistakes.
    "granted-without-reply": scenario(
        lock=driver("verdicts/locks/home_made.py", mistakes="error-is-success"),
        work="1s",
        faults=[{"error": "n1", "text": "OOM", "client": "B", "at": "400ms", "for": "300ms"}],
    ),
    "zombie-renewal": scenario(
        lock=driver("locks/bug-py-orphan-renewed.py", watchdog=True),
        clients={"A": [GIVES_UP, {"release": "job"}, {"sleep": "20s"}], "B": section("1s", "1s")},
        faults=[{**LATE_REPLY, "for": "400ms"}],
    ),
    "loss-notification": scenario(
        lock=mistaken("ignores-refusal", watchdog=True),
        faults=[{"pause": "A", "at": "100ms", "for": "3s"}],
    ),
    "token-order": scenario(lock=mistaken("constant-number"), work="1s"),
    "unchecked-write": scenario(
        lock=driver("regressions/unconditional-store.py"),
        guarded={"n": {"checked_by": ["lost-update"]}},
        clients={"w": {"count": 2, "steps": [{"read": "n"}, {"work": "1s"}, {"write": "n", "add": 1}]}},
    ),
    "gives-up-early": "gives-up-early",
    "bounded-calls": scenario(
        lock=mistaken("endless-wait", watchdog=True),
        clients={"A": section("5s"), "B": section("1s", "1s", "1s")},
    ),
    "library-crash": scenario(
        lock=mistaken("exits-on-error", watchdog=True),
        faults=[{"error": "n1", "text": "OOM", "client": "A", "at": "500ms", "for": "300ms"}],
    ),
    "throws-on-loss": scenario(
        lock=mistaken("exits-on-loss", watchdog=True), faults=[{"flush": "n1", "at": "100ms"}]
    ),
    "limited-extends": scenario(
        lock=mistaken("extends-once"), clients={"A": section("1s")[:-1] + [{"extend": "job"}] * 2 + [{"release": "job"}]}
    ),
    "held-after-loss": scenario(
        lock=driver("verdicts/locks/lock_service.py", variant="held-is-a-flag"),
        clients={"A": section("6s")[:-1] + [{"check_held": "job"}, {"release": "job"}], "B": section("1s", "1s")},
    ),
    "needs-release": scenario(
        lock=driver("verdicts/locks/lock_service.py", variant="needs-release"),
        clients={"A": section("3s")[:-1] + [{"check_held": "job"}, {"release": "job", "unless_lost": True}] + section("1s", "20s", "0s")},
    ),
    "slow-handover": scenario(
        lock=mistaken("sleeps-for-one-ttl"), work="550ms", expect={"slow-handover": "violated"}
    ),
    "no-timeout": scenario(
        lock=mistaken(""),
        clients={"A": section("1s", "500ms", "1s")},
        faults=[{"pause": "n1", "at": "100ms", "for": "20s"}],
    ),
    "slow-recovery": scenario(
        lock=driver("verdicts/flawed_lock.py", cool_down=30.0),
        clients={"A": section("1ms") + section("1ms", "1s", "60s")},
        faults=[{"error": "n1", "text": "OOM", "at": "500ms", "for": "2s"}],
    ),
    "busy-loop": scenario(
        lock=driver("verdicts/flawed_lock.py", watchdog=True, mistake="renewal-spins"), work="1s"
    ),
    "abandoned-key": scenario(
        lock=driver("verdicts/locks/receipt_key.py"),
        clients={"A": [GIVES_UP, {"release": "job"}, {"sleep": "5s"}], "B": section("1s", "1s")},
        faults=[{"cancel": "A", "on": {"client": "A", "point": "command_sent"}}],
        expect={"key-left-behind": "violated"},
    ),
}
# Further examples, which once got another cause.
REGRESSIONS = [
    ("unchecked-validity", scenario({"claim": "deadline"}, "1s", [LATE_REPLY, SHORT_PAUSE])),
    # The sender's own token is not a value that means "free", even if its release writes it.
    (
        "overwritten-by-non-owner",
        scenario(
            {
                "release": [
                    {"send": ["SET", "$key", "$token", "XX", "PX", "$lease_ms"]},
                    {"script": IF_OWNER % "'DEL', KEYS[1]"},
                ]
            },
            "3s",
            expect={"mutual-exclusion": "violated"},
        ),
    ),
    # A protocol that stores no timestamps cannot misjudge one.
    (
        "overwritten-by-non-owner",
        scenario(
            {"acquire": [{"send": ["SET", "$key", "$token", "PX", "$lease_ms"]}]},
            "1s",
            [{"clock": "B", "rate_ppm": 500000, "at": "100ms"}],
        ),
    ),
]
# These examples once got a further cause, or a worse one.
ONLY_CAUSE = [
    # SET XX cannot create a key, so the holder gets its token back only by overwriting another's.
    (
        ["eviction", "overwritten-by-non-owner"],
        scenario(
            {"renew": [{"send": ["SET", "$key", "$token", "XX", "PX", "$lease_ms"]}], "every": "600ms"},
            faults=[{"flush": "n1", "at": "100ms"}],
        ),
    ),
    # After the pause, the expiry time has passed, and setting it removes the key.
    (
        ["pause"],
        scenario(
            {
                "acquire": [
                    {"send": ["SETNX", "$key", "$token"], "expect": 1},
                    {"send": ["PEXPIREAT", "$key", "1700000002000"]},
                ]
            },
            "1s",
            [{"pause": "A", "on": {"client": "A", "point": "protocol_step"}, "for": "3s"}],
            clients={"A": section("1s")},
        ),
    ),
]
# A diagnosis nearly always replaces these by a more specific name. Many scenarios expect them.
GENERAL_CAUSES = {"key-lost", "non-owner-write", "lock-misuse"}
# tests/applications checks these.
APPLICATION_CAUSES = {
    "logic-error",
    "race",
    "breaks-after",
    "printed-overlap",
    "call-outlasts-ttl",
    "expired-under-holder",
    "ignored-refusal",
    "commit-after-unlock",
    "read-before-lock",
    "different-keys",
    "early-unlock",
    "no-lock",
    "program-dies",
    "work-stops",
}


def negligible_faults(document):
    """Returns faults of which none can explain anything."""
    servers = list(document.get("servers", {"n1": {}}))
    clients = [f"{name}1" if "count" in steps else name for name, steps in document["clients"].items()]
    drifts = [
        *({"clock": name, "rate_ppm": 1, "at": "0s"} for name in servers),
        *({"clock": name, "rate_ppm": -1, "at": "0s"} for name in clients),
    ]
    # A drift would replace the example's own.
    if re.search(r'"rate_ppm": -?\d\d', json.dumps(document)):
        drifts = []
    return [
        *drifts,
        *({"pause": name, "at": "250ms", "for": "1ms"} for name in clients),
        {"evict": servers[0], "key": "unrelated", "at": "100ms"},
    ]


def read_scenario(file):
    without_comments = re.sub(r'("(?:\\.|[^"\\])*")|//.*', lambda match: match[1] or "", file.read_text())
    return json.loads(without_comments)


def locate(example, folder):
    """Returns the file of an example, its content, and the options for `run`."""
    if not isinstance(example, str):
        (folder / "example.json").write_text(json.dumps(example))
        return folder / "example.json", example, []

    name, *options = example.split()
    places = [
        "scenarios/catalogue",
        "tests/fixtures/scenarios/regressions",
        "tests/fixtures/scenarios/drivers",
    ]
    file = next(found for place in places for found in (ROOT / place).rglob(name + ".json"))
    return file, read_scenario(file), options


def causes_of(file, options, folder):
    result = subprocess.run(
        [sys.argv[1], "run", file, "--seeds=1", "--allow-exec", "--out", folder, *options],
        capture_output=True,
        text=True,
    )
    if result.returncode > 1:
        return [result.stderr]
    runs = json.loads((folder / "report.json").read_text())["scenarios"][0]["violations"]
    return [label["name"] for run in runs for label in run["labels"]]


def check(name, example, folder):
    """Yields what is wrong with the labels of the example, without and with negligible faults."""
    file, document, options = locate(example, folder)
    labels = causes_of(file, options, folder)
    if not any(label.startswith(name) for label in labels):
        yield f"the example of {name} has {labels}"
    elif name in vocabulary.names("TOLERATED_CAUSE", "DESIGN_LIMIT"):
        result = json.loads((folder / "report.json").read_text())["scenarios"][0]
        if any(label["label"] == "bug" for run in result["violations"] for label in run["labels"]):
            yield f"the example of the excuse {name} has a bug"

    faults = negligible_faults(document)
    changed = ["--set", "faults=" + json.dumps(document.get("faults", []) + faults)]
    if (found := causes_of(file, options + changed, folder)) != labels:
        yield f"with {faults}, the example of {name} has {found} instead of {labels}"


def properties_with_twins():
    """Returns the properties for which some test has a broken lock and its correct twin."""
    found = {"final-check", "keeps-working"}  # tests/applications has broken and fixed programs.
    found.add("truthful-outcome")  # Only the lock core has it. Its twins are in tests/lockcore/mutants.
    for file in (ROOT / "scenarios/catalogue").rglob("*.json"):
        document = read_scenario(file)
        expect = document["expect"] if isinstance(document.get("expect"), dict) else {}
        found.update(name for control in document.get("negative_controls", []) for name in control["violates"]
                     if expect.get(name) == "holds")
    tests = (ROOT / "tests/drivers/verdicts/contract_test.py").read_text()
    return found | {name for name in vocabulary.names("PROPERTY") if "def test_" + name.replace("-", "_") in tests}


def main():
    properties = set(vocabulary.names("PROPERTY"))
    problems = [f"{name} needs a test in contract_test.py" for name in properties - properties_with_twins()]
    problems += [
        f"{name} needs both a row and an example"
        for name in set(vocabulary.names()) ^ {*EXAMPLES, *properties, *GENERAL_CAUSES, *APPLICATION_CAUSES}
    ]

    number, count = map(int, sys.argv[2].split("/")) if sys.argv[2:] else (1, 1)
    shard = slice(number - 1, None, count)
    for name, example in [*EXAMPLES.items(), *REGRESSIONS][shard]:
        with tempfile.TemporaryDirectory() as folder:
            problems += check(name, example, pathlib.Path(folder))
    for names, example in ONLY_CAUSE[shard]:
        with tempfile.TemporaryDirectory() as folder:
            file, _, options = locate(example, pathlib.Path(folder))
            if (found := causes_of(file, options, pathlib.Path(folder))) != names:
                problems.append(f"an example of {names} has {found}")
    sys.exit("\n".join(problems) or 0)


if __name__ == "__main__":
    main()
