"""Builds locks and clients, and gets Holdfast's verdict on them."""

import re
from pathlib import Path

from harness.program import ANY_VERDICT, LOCKS, enter_new_folder, holdfast, write

ONE_SERVER = {"n1": {}}
THREE_MASTERS = {"n1": {}, "n2": {}, "n3": {}}
IF_OWNER = "if redis.call('GET', KEYS[1]) == ARGV[1] then return redis.call(%s) end return 0"
SET = {"send": ["SET", "$key", "$token", "NX", "PX", "$lease_ms"], "expect": "OK"}
DELETE = {"script": IF_OWNER % "'DEL', KEYS[1]"}
RENEW = {"script": IF_OWNER % "'PEXPIRE', KEYS[1], ARGV[2]", "args": ["$token", "$lease_ms"], "expect": 1}
EXTEND, HELD = {"extend": "job"}, {"check_held": "job"}
CORRECT = {"servers": ONE_SERVER, "lock": {"protocol": "set-nx-px", "ttl": "2s"}}
BARE_DEL = {"servers": ONE_SERVER, "lock": {"protocol": "bare-del", "ttl": "2s"}}


def turn(start="0s", wait="8s", *steps):
    """Returns the steps of a client that acquires, does `steps` and releases. A `wait` of None is the lock's own."""
    acquire = {"acquire": "job", "wait": wait} if wait else {"acquire": "job"}
    return [{"sleep": start}, acquire, *(steps or [{"work": "500ms"}]), {"release": "job"}]


def works(length, start="0s", wait="8s"):
    return turn(start, wait, {"work": length})


def protocol(**keys):
    """Returns a correct protocol lock, with `keys` in place of its own."""
    return {"protocol": {"holdfast-protocol": 1, "name": "p", "claim": "until_lost", "acquire": [SET],
                         "release": [DELETE], **keys}, "request_timeout": "10s"}


def driver(name, watchdog=False, **options):
    """Returns the lock fixtures/locks/NAME.py. Its options switch mistakes on."""
    return {"driver": str(LOCKS / f"{name}.py"), "watchdog": watchdog, "options": options}


def flawed(watchdog=False, **options):
    return driver("flawed_lock", watchdog, **options)


def plain(**options):
    return {"driver": str(LOCKS / "plain_lock.py"), "options": options}


def service(variant="", watchdog=False, **settings):
    return driver("lock_service", watchdog, variant=variant) | settings


def home_made(mistakes, watchdog=False, **options):
    return driver("home_made", watchdog, mistakes=mistakes, **options)


def shared_state(mistake="", watchdog=False, **settings):
    return driver("shared_state", watchdog, mistake=mistake) | settings


def judge(command, lock, status=ANY_VERDICT, **keys):
    """Runs the command in a new folder, on the lock with a TTL of 2 s. `keys` are the rest of the scenario."""
    enter_new_folder()
    write("case.json", {"servers": ONE_SERVER, "lock": {"ttl": "2s", **lock}, **keys})
    trust = ["--allow-exec"] if command.startswith("run") else []
    result = holdfast(command, "case.json", "--jobs=1", *trust, status=status)
    for report in Path().glob("reports-out/report.md"):  # It explains a run, which the terminal does only on request.
        result.text += " " + " ".join(report.read_text().replace("\\", "").split())
    return result


def run(lock, **keys):
    return judge("run --seeds 1", lock, **keys)


def explain(lock, **keys):
    return judge("run --seeds 1 --explain", lock, **keys)


def explain_split_vote(seed, **options):
    """Lets two callers of one process ask three masters at once, and holds the replies back until the keys have expired.

    In most seeds, each caller gets a vote. The winner then enters late, and so does the loser with its next attempt.
    """
    last_vote = {"client": "A", "point": "command_sent", "command": "acquire SET", "nth": 6}
    faults = [{"partition": ["A", master], "mode": "buffer", "direction": "to_client", "on": last_vote, "for": "2.6s"}
              for master in THREE_MASTERS]
    return judge(f"run --seed {seed} --seeds 1 --explain", driver("unchecked_redlock", **options) | {"retry": "20ms"},
                 servers=THREE_MASTERS, clients={"A": turn(), "B": {"process": "A", "steps": turn()}}, faults=faults)


def search(lock, options="--max-faults 0", **keys):
    """Searches until the first bug. Prefer `run`: even without faults, a search has hundreds of runs."""
    return judge(f"test --fail-fast {options}", lock, **keys)


def assert_passes(result):
    assert (result.status, result.labels) == (0, set())


def assert_label(result, label, *patterns):
    assert label in result.labels
    for pattern in patterns:
        assert re.search(pattern, result.text)


def assert_bug(result, bug, *phrases):
    assert (result.status, result.bugs) == (1, {bug})
    for phrase in phrases:
        assert phrase in result.text


def assert_separates(mistake, label, *patterns, options={}, **scenario):
    """Expects the label for the flawed lock with the mistake, and a pass without it."""
    assert_label(run(flawed(mistake=mistake, **options), **scenario), label, *patterns)
    assert_passes(run(flawed(**options), **scenario))
