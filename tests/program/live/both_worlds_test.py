"""--world both repeats a scenario on real Redis, or says why it cannot."""

import os

import pytest
from harness.files import copy_scenario, write_lock
from harness.locks import ONE_SERVER, THREE_MASTERS, home_made, turn, works
from harness.process import refusal, temporary_folder
from harness.program import holdfast, read, read_json, run_scenario, write


def live_failure(file):
    """Expects a verdict only from the simulation. Returns the output."""
    result = holdfast(f"run {file} --world both --seeds 2", status=3)
    simulated, live = read_json("reports-out/report.json")["scenarios"]
    assert simulated["verdict"] == "violated in 2 of 2" and live["environment_failure"]
    return result.text


@pytest.mark.live
def test_live_run_needs_no_further_settings():
    result = run_scenario({"servers": THREE_MASTERS, "lock": {"algorithm": "redlock"},
                           "clients": {"w": {"count": 2, "steps": works("300ms")}}}, "--world=both", "--seeds=2")
    assert [(one["world"], one["runs"]) for one in result.scenarios] == [("sim", 2), ("live", 1)]
    assert "2 of 2 expectations met, 3 runs" in result.text


@pytest.mark.live
def test_correct_lock_keeps_its_key_although_the_servers_timestamps_say_nothing():
    result = run_scenario({"servers": ONE_SERVER, "lock": {"protocol": "set-nx-px", "ttl": "2s"}, "expect": {"key-lost": "holds"},
                           "clients": {"A": [{"repeat": 20, "steps": works("10ms")}], "B": works("10ms", "50ms")},
                           "faults": [{"clock": "n1", "freeze": True, "at": "0s"}]}, "--world=live")
    assert {one["check"]: one["held"] for one in result.scenarios[0]["checks"]}["key-lost"] == 1


@pytest.mark.live
def test_only_the_simulated_page_names_a_seed_to_replay():
    holdfast("run gc-pause fast-server-clock --world both --seeds 2")  # The second has drift without a fault.
    assert "--seed " in read("reports-out/gc-pause-sim-seed-1.html")
    assert "--seed " not in read("reports-out/gc-pause-live-seed-1.html")


def test_simulation_still_reports_without_a_redis_server():
    os.environ["PATH"] = temporary = temporary_folder()
    assert "environment failure; no redis-server on the PATH" in live_failure("gc-pause")
    assert os.path.exists("reports-out/gc-pause-sim-seed-1.html")
    assert not os.path.exists("reports-out/gc-pause-live-seed-1.html") and not os.listdir(temporary)


@pytest.mark.live
def test_simulation_still_reports_if_redis_has_another_version():
    copy_scenario("gc-pause", "new.json", '"n1": { ', '"n1": { "version": "8.4", ')
    assert "of n1 does not fit the real server, " in live_failure("new.json")


def test_every_report_says_why_a_live_run_was_skipped():
    write("s.json", {"servers": ONE_SERVER, "lock": {}, "clients": {"A": [*works("1ms"), {"sleep": "3s"}]},
                     "faults": [{"crash": "n1", "power_loss": True, "at": "1s", "restart_after": "1s"}],
                     "expect": "no violation"})
    reason = "power losses are not supported in live mode"
    assert f"skipped  s (live): {reason}" in holdfast("run s.json --world both --seeds 2").output
    for file in "junit.xml", "report.md", "report.json", "index.html":
        assert reason in read(f"reports-out/{file}")
    assert reason in holdfast("run s.json --world live", status=2).text


@pytest.mark.parametrize("options, note", [
    ("--scale 0.1", "(live): at scale 0.1"),
    ('--set servers.n1.version="6.2"', '(live): the "version" of n1'),
    ('--redis 127.0.0.1:1 --set servers.r={"replica_of":"n1"}', "1 skipped"),
])
def test_option_that_does_not_suit_a_file_skips_only_its_live_run(options, note):
    write_lock("set-nx-px")
    assert note in holdfast(f"run lock.json --seeds 1 --world both {options}").text


@pytest.mark.parametrize("work, faults, outcome", [
    ("10s", [{"partition": ["n1", "n1r"], "at": "0s"}], "mutual-exclusion is violated, but not at this scale"),
    ("5s", [], "n1r is promoted while A"),
])
def test_scale_that_changes_the_outcome_is_refused(work, faults, outcome):
    # Sentinel needs at least a second at any scale. The scaled job would end before the failover, and test nothing.
    write("job.json", {"servers": {"n1": {"sentinels": 3, "down_after": "1s"}, "n1r": {"replica_of": "n1"}},
                       "lock": {"ttl": "30s", "watchdog": True, "retry": "100ms", "request_timeout": "250ms"},
                       "clients": {"A": works(work), "B": works("1s", "1s", "60s")}, "worlds": ["sim", "live"],
                       "faults": [*faults, {"crash": "n1", "at": "2s"}], "until": "90s"})
    error = refusal("run job.json --world live --scale 0.1")
    assert f"job.json: scale 0.1 changes the outcome: at full scale {outcome}" in error


@pytest.mark.live
def test_acquire_that_ignores_an_error_has_the_same_cause_in_both_worlds():
    write("case.json", {
        "servers": {"n1": {"persistence": "aof_always"}}, "lock": home_made("error-is-success") | {"ttl": "10s"}, "seeds": 1,
        "clients": {"A": works("2500ms"), "B": turn("1500ms", "0s")}, "faults": [{"crash": "n1", "at": "1s", "restart_after": "1s"}],
        "expect": "granted-without-reply causes two holders"})
    result = holdfast("run case.json --allow-exec --world both --explain")
    assert result.bugs == {"granted-without-reply"} and len(result.scenarios) == 2
    assert "| return self.client.set(" in result.text
