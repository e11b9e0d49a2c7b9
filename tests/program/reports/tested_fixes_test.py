"""A tested fix is a command that passes, and says what to change in the user's own words."""

import re
import shlex
import signal

import pytest
from harness.locks import DELETE, ONE_SERVER, RENEW, driver, protocol, turn, works
from harness.process import finish
from harness.program import ROOT, holdfast, read, run_scenario, start, write
from harness.tables import FIXED_LEASE, PLAIN, REPLICATED, measure, record, table, with_lock

# A's SET runs after A has given up, and nobody removes the key.
LATE_SET = {
    "servers": ONE_SERVER, "seeds": 20,
    "lock": protocol(claim="none", release=[DELETE]) | {"ttl": "180s", "request_timeout": "5s"},
    "clients": {"A": [{"acquire": "job"}, {"work": "10s"}, {"release": "job"}],
                "B": [{"repeat": 4, "steps": [{"sleep": "60s"}, {"acquire": "job", "on_failure": "skip"}, {"work": "10s"},
                                              {"release": "job"}]}]},
    "faults": [{"delay": ["A", "n1"], "by": "6s", "direction": "to_server", "at": "0s", "for": "10s"}]}
LONG_JOB = {
    "servers": ONE_SERVER, "seeds": 20, "guarded": {"data": {"checked_by": ["lost-update"]}},
    "lock": {"protocol": "set-nx-px", "ttl": "2s"},
    "clients": {name: turn(start, "8s", {"read": "data"}, {"work": length}, {"write": "data", "add": 1})
                for name, start, length in [("A", "0s", "3s"), ("B", "2100ms", "1500ms")]}}


def paste(command, status=0):
    return holdfast(*shlex.split(command)[1:], status=status)


def working_fixes(result):
    scenario = result.scenarios[0]
    fixes = scenario["violations"][0]["fixes"] if scenario["violations"] else scenario["fixes"]
    return {fix["name"]: fix for fix in fixes if "command" in fix}


@pytest.mark.parametrize("named", [False, True])
def test_each_fix_for_a_blocked_lock_passes(named):
    scenario = LATE_SET | {"max_blocked": "60s"}
    if named:
        scenario = with_lock(scenario, protocol="set-nx-px")
    result = run_scenario(scenario, status=1)
    fixes = working_fixes(result)
    assert f"fix:    {fixes['clean-up']['command']}\n" in result.output
    for fix in fixes.values():
        paste(fix["command"])


def test_fix_that_a_protocol_cannot_express_is_tested_with_the_built_in_lock():
    fixes = working_fixes(run_scenario(LONG_JOB, status=1))
    assert {name: "built-in lock" in fix["detail"] for name, fix in fixes.items()}.items() >= {
        "watchdog": True, "version check": False, "store token": False}.items()
    for fix in fixes.values():
        paste(fix["command"])


def test_protocol_that_can_renew_needs_no_stand_in():
    lock = protocol(renew=[RENEW], every="600ms") | {"ttl": "2s", "watchdog": False}
    fix = working_fixes(run_scenario(LONG_JOB | {"lock": lock}, status=1))["watchdog"]
    assert fix["command"] == "holdfast run case.json --set lock.watchdog=true --out reports-out/replay"


def test_fix_replaces_an_override_of_the_same_key():
    scenario = LONG_JOB | {"lock": {"ttl": "2s"}}
    paste(working_fixes(run_scenario(scenario, "--set=lock.watchdog=false", status=1))["watchdog"]["command"])


def test_fix_that_misses_another_requirement_names_it():
    scenario = LONG_JOB | {"lock": {"ttl": "2s", "watchdog": False}, "max_blocked": "1s",
                           "faults": [{"crash": "C", "at": "8100ms"}],
                           "clients": LONG_JOB["clients"] | {"C": works("1s", "8s"), "D": works("1s", "8200ms")}}
    fix = working_fixes(run_scenario(scenario, "--explain", status=1))["watchdog"]
    assert not fix["passes"] and '"max_blocked" is 1 s' in fix["detail"]
    assert "blocked for too long" in paste(fix["command"], status=1).output


def test_long_block_is_a_result_that_a_scenario_can_expect():
    result = run_scenario(LATE_SET)
    assert re.match(r"blocked +case .* a blocked lock, for 120\.\d+ s", result.text)
    assert "A's acquire failed although its SET had run" in result.text
    run_scenario(LATE_SET | {"expect": "a blocked lock"})
    run_scenario(LATE_SET | {"expect": "a blocked lock", "max_blocked": "60s"})
    assert "it needs more than 180 s" in run_scenario(LATE_SET | {"expect": "a blocked lock", "max_blocked": "3m"}, status=1).text
    run_scenario(with_lock(LATE_SET, ttl="30s") | {"expect": "a blocked lock"}, status=1)


def test_limit_is_the_way_to_forbid_a_blocked_lock():
    assert '"max_blocked"' in run_scenario(LATE_SET | {"expect": {"a blocked lock": "holds"}}, status=2).text


def test_saved_expectation_of_a_stuck_lock_still_needs_a_violation():
    assert '"expect": "a blocked lock"' in run_scenario(LATE_SET | {"expect": "a stuck lock"}, status=1).output


def test_caller_that_others_keep_out_is_blocked_too():
    scenario = {"servers": ONE_SERVER, "lock": {"ttl": "1s"}, "seeds": 5,
                "clients": {"A": works("10s"), "B": works("1s", "100ms", "6s")}}
    assert re.search(r"^blocked .* B was blocked for up to 6\S* s while others held the lock", run_scenario(scenario).text)
    run_scenario(scenario | {"expect": "a blocked lock"})


def test_one_fix_meets_requirements_that_need_different_remedies():
    lock = FIXED_LEASE | {"work": "20s", "survives": {"eviction": True}, "max_blocked": {"client crash": "15s"}}
    write("mylock.json", lock)
    holdfast("test --row eviction --row", "client crash", status=1)
    whole, = table()["client crash"]["fixes"]  # Its TTL alone is no second fix.
    assert all(key in whole["options"] for key in ("fencing", "ttl", "watchdog")) and not whole["still_fails"]
    paste(whole["command"])


def test_fix_names_the_requirement_that_it_cannot_meet():
    write("mylock.json", FIXED_LEASE | {"work": "1s", "max_blocked": {"client crash": "15s", "eviction": "1ms"}})
    holdfast("test --row eviction --row", "client crash", status=1)
    fix, = table()["client crash"]["fixes"]
    assert fix["still_fails"] == "a requirement is missed in eviction"
    assert fix["still_fails"] in paste(fix["command"], status=1).text


def test_fix_names_the_baseline_that_it_would_miss():
    record(PLAIN | {"work": "2s"})
    fix, = measure(PLAIN | {"work": "2s", "max_blocked": {"client crash": "6s"}}, "client crash", status=1)["fixes"]
    assert "so it needs --update" in read("reports-out/test/report.md").replace("\\", "") and not fix["still_fails"]
    paste(fix["command"])

    holdfast("test mylock.json", status=1)
    fix, = table()["client crash"]["fixes"]
    assert fix["still_fails"].startswith("worse than the baseline in")
    assert fix["still_fails"] in paste(fix["command"], status=1).text


@pytest.mark.parametrize("row, flags, change", [
    ("eviction", "--maxmemory 256mb --maxmemory-policy allkeys-lru", "maxmemory-policy to noeviction"),
    ("eviction", "--maxmemory 1gb --maxmemory-policy volatile-ttl", "maxmemory-policy to noeviction"),
    ("power loss", "--appendonly yes --appendfsync everysec", "appendfsync to always")])
def test_first_fix_undoes_the_directive_at_its_line(row, flags, change):
    write("compose.yaml", f"services:\n  redis:\n    image: redis:7.4\n    command: redis-server {flags}\n")
    lock = {"servers": {"n1": {"config": "compose.yaml#redis"}}, "lock": {"ttl": "10s", "watchdog": False}, "work": "3s"}
    first, *others = measure(lock | {"survives": {row: True}}, row, status=1)["fixes"]
    assert f"In compose.yaml:4, change {change}." in first["advice"] and first["checked"]
    assert others and all("guarded" in fix["options"] for fix in others)
    paste(first["command"])


def test_fix_is_printed_at_once_and_survives_ctrl_c():
    # The check of the other rows takes many seconds with a driver.
    write("mylock.json", {"servers": ONE_SERVER, "lock": {"driver": "redis-py", "ttl": "6s"}, "work": "1s",
                          "max_blocked": {"client crash": "4s"}})
    with start("test", "--row=client crash", "--jobs=1") as test:
        assert any("found a fix for client crash: --set lock.ttl=" in line for line in test.stdout)
        test.send_signal(signal.SIGINT)
        output = " ".join(finish(test, 130)[0].split())
    fix, = table()["client crash"]["fixes"]
    assert not fix["checked"] and f"found fix {fix['command']}" in output and "partly checked" in output
    assert "tested fix" not in output and "No cell of the table gets worse" not in output


def test_table_of_a_protocol_gets_a_watchdog_from_the_built_in_lock():
    fix, = measure(PLAIN | {"work": "8s", "max_blocked": {"client crash": "5s"}}, "client crash", status=1)["fixes"]
    assert re.search("In your code, give the lock's key a TTL of .* renew the key .* with the built-in lock", fix["advice"])
    paste(fix["command"])


def test_fix_for_a_strict_test_is_judged_strictly():
    write("mylock.json", PLAIN | {"survives": {"eviction": True}})
    holdfast("test --strict", status=1)
    fix, = table()["eviction"]["fixes"]
    assert "--strict" in fix["command"] and fix["still_fails"]


@pytest.mark.long
@pytest.mark.parametrize("lock, setting", [({"ttl": "2s"}, "lock.fencing=true"), (PLAIN["lock"], "protection=version")])
def test_fixes_for_design_limits_apply_to_the_users_file(lock, setting):
    write("mylock.json", {"servers": {"A": {}}, "lock": lock, "work": "500ms"})  # The test renames that server.
    commands = set(re.findall("holdfast test mylock.json .*--set .*", holdfast("test --explain").output))
    for wanted in setting, "servers.A.persistence=aof_always":
        paste(next(command for command in sorted(commands) if wanted in command))


def test_own_driver_is_told_what_to_change_in_its_code():
    lock = {"servers": ONE_SERVER, "lock": driver("flawed_lock") | {"ttl": "1s"}, "work": "100ms", "seeds": 1}
    lock |= {"clients": {"A": works("1s"), "B": works("100ms", "200ms")}, "faults": [{"crash": "A", "at": "100ms"}],
             "max_blocked": "700ms"}
    assert "In your code, give the lock's key a TTL of 0.35 s" in run_scenario(lock, "--explain", "--allow-exec", status=1).text


@pytest.mark.long
def test_redis_py_is_advised_in_its_own_words():
    lock = {"servers": REPLICATED, "lock": {"driver": "redis-py", "ttl": "10s", "options": {"socket_timeout": 1}}, "work": "8s",
            "survives": {"failover": True}, "max_blocked": {"client crash": "5s"}}
    write("mylock.json", lock)
    holdfast("test --row failover --row", "client crash", status=1)
    fix, = table()["failover"]["fixes"]
    assert re.search(r"In redis-py, pass timeout=4\S* to lock\(\); .*reacquire\(\).* WHERE version = :read", fix["advice"])
    paste(fix["command"])


def test_each_shipped_driver_of_a_redis_lock_has_its_words():
    words = (ROOT / "scenarios/src/replay/code_changes.cc").read_text()
    drivers = {file.stem for file in ROOT.glob("scenarios/drivers/*/drivers/*.*")}
    others = {name for name in drivers if name.startswith("pg-")} | {"etcd", "curator"}
    assert len(drivers - others) > 10 and not [name for name in drivers - others if f'"{name}"' not in words]


def test_protection_that_held_is_not_advised_again():
    servers = {"n1": {}, "n1r": {"replica_of": "n1"}}
    write("mylock.json", PLAIN | {"servers": servers, "work": "1s", "guarded": {"data": {"protection": "version"}}})
    text = holdfast("test --row failover").text
    assert "The store already protects this data." in text and "Not tested" not in text
