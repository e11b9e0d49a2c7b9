"""Each cause and design limit has an example that gets its name, also beside negligible faults."""

import json
import re

import pytest
import vocabulary
from harness.locks import DELETE, EXTEND, HELD, ONE_SERVER, RENEW, SET, driver, protocol, turn, works
from harness.program import ANY_VERDICT, CATALOGUE, SCENARIOS, holdfast, read_json, write

pytestmark = pytest.mark.fixes(False)

RENEWS = {"renew": [RENEW], "every": "600ms"}


def scenario(steps={}, work="4s", faults=(), lock=None, **keys):
    """Returns a scenario in which A holds a lock with a TTL of 2 s, and B waits for it."""
    return {"servers": ONE_SERVER, "lock": {"ttl": "2s", **(lock or protocol(**steps))}, "faults": list(faults),
            "clients": {"A": works(work), "B": works("2s", "500ms"), "Z": [{"sleep": "3s"}]}, **keys}


def mistaken(mistake, watchdog=False):
    return driver("one_mistake", watchdog, mistake=mistake)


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
        faults=[{"flush": "n1", "at": "100ms"}]),
    "deleted-by-non-owner": "bare-del",
    "extended-by-non-owner": "get-then-expire-race",
    "key-without-ttl": "setnx-expire-crash",
    "reused-old-key": scenario(
        lock=driver("hard_to_explain", design="reuses_old_key"),
        clients={"A": works("1s", wait="0s") + works("1500ms", "200ms", "0s"), "B": works("1s", "2200ms", "0s")},
        faults=[{"error": "n1", "text": "MISCONF", "writes_only": True, "at": "900ms", "for": "200ms"}]),
    "short-ttl": scenario(
        {"acquire": [{"send": SET["send"][:-1] + ["$lease_s"], "expect": "OK"}]}, "1s", [OTHER_CLOCK]),
    "long-ttl": scenario(
        {"acquire": [{"send": SET["send"][:-2] + ["EX", "$lease_ms"], "expect": "OK"}]}, "1s", [OTHER_CLOCK]),
    "acquire-ran-twice": "acquire-runs-twice",
    "deleted-by-owner": "release-races-retry-one-token",
    "granted-without-quorum": scenario({"acquire": [{"send": SET["send"]}]}, "1s", [OTHER_CLOCK]),
    "mutual-exclusion": "semaphore-count-then-add",
    "renewal-recreates-key": "renewal-recreates-evicted-key",
    "wrong-deadline": scenario(
        {"claim": "deadline_from_reply"}, "3s", [{**LATE_REPLY, "for": "400ms"}, OTHER_KEY]),
    "false-renewal": scenario({**RENEWS, "renew": [{"send": ["GET", "$key"]}]}, network=SLOW_NETWORK),
    "not-renewed": scenario({**RENEWS, "every": "3s"}),
    "key-left-behind": "transfer-wrong-release-token",
    "progress": "split-vote-livelock",
    "wait-ignored": scenario(
        {"acquire": [SET, {"send": ["WAIT", "1", "50"]}]}, "1s",
        [{"partition": ["n1", "r"], "at": "0s"}, {"promote": "r", "at": "300ms"}],
        servers={"n1": {}, "r": {"replica_of": "n1"}}),
    "wall-clock": "pxat-client-clock",
    "unchecked-validity": scenario({}, "1s", [LATE_REPLY]),
    "watchdog-gives-up": scenario(
        {**RENEWS, "every": "1200ms", "renew_after_error": True},
        faults=[{"error": "n1", "text": "OOM", "client": "A", "at": "1100ms", "for": "200ms"}]),
    "pause": "gc-pause",
    "long-work": "expiry-during-outage",
    "outage": scenario(RENEWS, faults=[{"partition": ["A", "n1"], "at": "100ms", "for": "5s"}]),
    "commit-after-unlock": "commit-after-release",
    "late-access": scenario(
        lock={"request_timeout": "100ms"}, guarded={"data": {}}, until="60s",
        clients={"A": turn("0s", "8s", {"write": "data"}, {"work": "500ms"}, {"write": "data"}), "B": turn("100ms", "8s", {"write": "data"})},
        faults=[{"delay": ["A", "guarded"], "by": "30s", "at": "400ms", "for": "200ms"}]),
    "failover": "failover-loses-lock",
    "unreachable": scenario(
        lock={"retry": "100ms"},
        clients={"A": works("1s"), "B": works("1s", "3s", "20s")},
        faults=[{"crash": "n1", "at": "2s"}]),
    "restart": "redlock-amnesia",
    "eviction": "flushed-twice",
    "server-clock": "fast-server-clock",
    "client-clock": scenario(
        {"claim": "deadline"}, "1s", [{"clock": "A", "freeze": True, "at": "100ms", "for": "3s"}]),
    "split-vote": "split-vote-livelock --set lock.retry=400ms",
    # No protocol can make the following mistakes.
    "granted-without-reply": scenario(
        lock=driver("home_made", mistakes="error-is-success"),
        work="1s",
        faults=[{"error": "n1", "text": "OOM", "client": "B", "at": "400ms", "for": "300ms"}]),
    "zombie-renewal": scenario(
        lock=driver("planted/orphan-renewed", watchdog=True),
        clients={"A": [GIVES_UP, {"release": "job"}, {"sleep": "20s"}], "B": works("1s", "1s")},
        faults=[{**LATE_REPLY, "for": "400ms"}]),
    "loss-notification": scenario(
        lock=mistaken("ignores-refusal", watchdog=True),
        faults=[{"pause": "A", "at": "100ms", "for": "3s"}]),
    "token-order": scenario(lock=mistaken("constant-number"), work="1s"),
    "unchecked-write": scenario(
        lock=driver("regressions/unconditional-store"),
        guarded={"n": {"checked_by": ["lost-update"]}},
        clients={"w": {"count": 2, "steps": [{"read": "n"}, {"work": "1s"}, {"write": "n", "add": 1}]}}),
    "gives-up-early": "gives-up-early",
    "bounded-calls": scenario(
        lock=mistaken("endless-wait", watchdog=True),
        clients={"A": works("5s"), "B": works("1s", "1s", "1s")}),
    "library-crash": scenario(
        lock=mistaken("exits-on-error", watchdog=True),
        faults=[{"error": "n1", "text": "OOM", "client": "A", "at": "500ms", "for": "300ms"}]),
    "throws-on-loss": scenario(
        lock=mistaken("exits-on-loss", watchdog=True), faults=[{"flush": "n1", "at": "100ms"}]),
    "limited-extends": scenario(
        lock=mistaken("extends-once"), clients={"A": works("1s")[:-1] + [EXTEND] * 2 + [{"release": "job"}]}),
    "held-after-loss": scenario(
        lock=driver("lock_service", variant="held-is-a-flag"),
        clients={"A": works("6s")[:-1] + [HELD, {"release": "job"}], "B": works("1s", "1s")}),
    "needs-release": scenario(
        lock=driver("lock_service", variant="needs-release"),
        clients={"A": works("3s")[:-1] + [HELD, {"release": "job", "unless_lost": True}] + works("1s", "20s", "0s")}),
    "slow-handover": scenario(
        lock=mistaken("sleeps-for-one-ttl"), work="550ms", expect={"slow-handover": "violated"}),
    "no-timeout": scenario(
        lock=mistaken(""),
        clients={"A": works("1s", "500ms", "1s")},
        faults=[{"pause": "n1", "at": "100ms", "for": "20s"}]),
    "slow-recovery": scenario(
        lock=driver("flawed_lock", cool_down=30.0),
        clients={"A": works("1ms") + works("1ms", "1s", "60s")},
        faults=[{"error": "n1", "text": "OOM", "at": "500ms", "for": "2s"}]),
    "busy-loop": scenario(
        lock=driver("flawed_lock", watchdog=True, mistake="renewal-spins"), work="1s"),
    "abandoned-key": scenario(
        lock=driver("receipt_key"),
        clients={"A": [GIVES_UP, {"release": "job"}, {"sleep": "5s"}], "B": works("1s", "1s")},
        faults=[{"cancel": "A", "on": {"client": "A", "point": "command_sent"}}],
        expect={"key-left-behind": "violated"}),
}
# Further examples, which once got another cause.
REGRESSIONS = [
    ("unchecked-validity", scenario({"claim": "deadline"}, "1s", [LATE_REPLY, SHORT_PAUSE])),
    # The sender's own token is not a value that means "free", even if its release writes it.
    ("overwritten-by-non-owner",
     scenario({"release": [{"send": ["SET", "$key", "$token", "XX", "PX", "$lease_ms"]}, DELETE]}, "3s",
              expect={"mutual-exclusion": "violated"})),
    # A protocol that stores no timestamps cannot misjudge one.
    ("overwritten-by-non-owner",
     scenario({"acquire": [{"send": ["SET", "$key", "$token", "PX", "$lease_ms"]}]}, "1s",
              [{"clock": "B", "rate_ppm": 500000, "at": "100ms"}])),
]
# These examples once got a further cause, or a worse one.
ONLY_CAUSE = [
    # SET XX cannot create a key, so the holder gets its token back only by overwriting another's.
    (["eviction", "overwritten-by-non-owner"],
     scenario({"renew": [{"send": ["SET", "$key", "$token", "XX", "PX", "$lease_ms"]}], "every": "600ms"},
              faults=[{"flush": "n1", "at": "100ms"}])),
    # After the pause, the expiry time has passed, and setting it removes the key.
    (["pause"],
     scenario({"acquire": [{"send": ["SETNX", "$key", "$token"], "expect": 1},
                           {"send": ["PEXPIREAT", "$key", "1700000002000"]}]}, "1s",
              [{"pause": "A", "on": {"client": "A", "point": "protocol_step"}, "for": "3s"}],
              clients={"A": works("1s")})),
]
EXCUSES = vocabulary.names("TOLERATED_CAUSE", "DESIGN_LIMIT")
# A diagnosis nearly always replaces these by a more specific name. Many scenarios expect them.
GENERAL_CAUSES = {"key-lost", "non-owner-write", "lock-misuse"}
# ../applications checks these.
APPLICATION_CAUSES = {"logic-error", "breaks-after", "printed-overlap", "call-outlasts-ttl",
                      "expired-under-holder", "ignored-refusal", "read-before-lock",
                      "different-keys", "early-unlock", "no-lock", "program-dies", "work-stops"}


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


def run_example(example, add_faults=lambda document: []):
    if isinstance(example, str):
        name, *options = example.split()
        file = next(found for place in (CATALOGUE, SCENARIOS) for found in place.rglob(name + ".json"))
    else:
        file, options = "example.json", []
        write(file, example)

    document = read_json(file)
    faults = json.dumps(document.get("faults", []) + add_faults(document))
    return holdfast("run --seeds=1 --allow-exec", file, *options, f"--set=faults={faults}", status=ANY_VERDICT)


def causes(result):
    return [one["name"] for one in result.findings]


@pytest.mark.parametrize("name, example", [pytest.param(*one, id=one[0]) for one in [*EXAMPLES.items(), *REGRESSIONS]])
def test_example_gets_its_name(name, example):
    result = run_example(example)
    assert any(label.startswith(name) for label in result.labels)
    if name in EXCUSES:
        assert not result.bugs
    assert causes(run_example(example, negligible_faults)) == causes(result)


@pytest.mark.parametrize("names, example", ONLY_CAUSE)
def test_example_gets_no_further_cause(names, example):
    assert causes(run_example(example)) == names


def test_every_cause_has_an_example():
    assert set(vocabulary.names()) == {*EXAMPLES, *vocabulary.names("PROPERTY"), *GENERAL_CAUSES, *APPLICATION_CAUSES}
