"""Scenarios that take their lock from "lock_file"."""

import json

import pytest
from harness.program import assert_golden, holdfast, read, write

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
    commands = ["run both.json", "run suite --set lock.ttl=2ttl", "run suite --set until=1mttl",
                "run suite --set until=30000000ttl", "run suite --set servers.n1.maxmemory-policy=x", "run suite --live",
                "run clock-drift", "run gc-pause --set lock.driver=mylock.py", "test suite/a.json"]
    assert_golden("shared_lock_file_mistakes", "".join(holdfast(one, status=2).output for one in commands))


def test_tokens_that_no_resource_checks_get_a_warning(project):
    assert_golden("unchecked_fencing_tokens",
                  holdfast("run suite --set lock.fencing=true --set guarded.x={}").paragraph("warning"))


def test_stranger_cannot_read_other_files(project):
    write("deep/er/a.json", SCENARIO | {"lock_file": "../../lock.json"})
    assert "outside" in holdfast("run deep", status=2).output
    write("lock.json", '{"hunter2')
    assert "hunter2" not in holdfast("run suite", status=2).output


def test_broken_scenario_stays_in_the_list(project):
    write("suite/b.json", json.dumps(SCENARIO)[:-1])
    write("other.json", {"lock_file": "yarn.lock"})
    assert holdfast("list --files .").output == "test lock.json\nrun suite/a.json\nrun suite/b.json\n"
