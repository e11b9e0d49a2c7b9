"""Scenarios that take their lock from "lock_file"."""

import json

import pytest
from harness.program import holdfast, read, write

LOCK = {"servers": {"n1": {}}, "lock": {"ttl": "2s", "watchdog": False}}
TURN = [{"acquire": "job", "wait": "3ttl"}, {"work": "1.5ttl"}, {"release": "job"}]
SCENARIO = {"lock_file": "../lock.json", "seeds": 3, "clients": {"A": TURN, "B": [{"sleep": "0.5ttl"}, *TURN]},
            "requires": ["B acquired after 1ttl", "B acquired before 1.2ttl"], "expect": "two holders"}


@pytest.fixture
def project():
    write("lock.json", LOCK)
    write("suite/a.json", SCENARIO)


def test_durations_follow_the_ttl(project):
    assert "At 2." in holdfast("run suite --explain").output
    assert "At 50." in holdfast("run suite --explain --set lock.ttl=50s").output


def test_command_line_replaces_the_lock_of_a_scenario(project):
    write("lock.json", LOCK | {"lock": {"protocol": "bare-del", "ttl": "10s"}})
    holdfast("run gc-pause --seeds 1 --set lock_file=lock.json")
    assert "n1 ran DEL jobs/42 and replied" in read("reports-out/gc-pause-sim-seed-1.html")


def test_expected_harm_hides_no_bug(project):
    steps = {"holdfast-protocol": 1, "name": "p", "claim": "none", "release": [{"send": ["GET", "$key"]}],
             "acquire": [{"send": ["SET", "$key", "$token", "NX", "PX", "200"], "expect": "OK"}]}
    write("lock.json", LOCK | {"lock": {"protocol": steps, "ttl": "2s"}})
    result = holdfast("run suite --set requires=[]", status=1)
    assert "short-ttl" in result.bugs
    assert '"expect": "short-ttl causes two holders' in result.output


def test_errors_name_their_fix(project):
    write("both.json", SCENARIO | LOCK | {"lock_file": "lock.json"})
    for command, fix in {
        "run both.json": "comes from the lock file lock.json; remove it here",
        "run suite --set lock.ttl=2ttl": "write a time such as 10s",
        "run suite --set until=1mttl": "must be a duration",
        "run suite --set until=30000000ttl": "is too long",
        "run suite --set servers.n1.maxmemory-policy=x": '"evict"',
        "run suite --live": "--world live",
        "run clock-drift": 'did you mean "clocks"',
        "run gc-pause --set lock.driver=mylock.py": "--set lock_file=FILE",
        "test suite/a.json": "holdfast run",
    }.items():
        assert fix in holdfast(command, status=2).output


def test_tokens_that_no_resource_checks_get_a_warning(project):
    assert "ignores the lock's fencing tokens" in holdfast("run suite --set lock.fencing=true --set guarded.x={}").output


def test_stranger_cannot_read_other_files(project):
    write("deep/er/a.json", SCENARIO | {"lock_file": "../../lock.json"})
    assert "outside" in holdfast("run deep", status=2).output
    write("lock.json", '{"hunter2')
    assert "hunter2" not in holdfast("run suite", status=2).output


def test_broken_scenario_stays_in_the_list(project):
    write("suite/b.json", json.dumps(SCENARIO)[:-1])
    write("other.json", {"lock_file": "yarn.lock"})
    assert holdfast("list --files .").output == "test lock.json\nrun suite/a.json\nrun suite/b.json\n"
