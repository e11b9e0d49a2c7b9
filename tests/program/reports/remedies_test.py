"""The advice is the smallest change that works, also for public incidents."""

import re
from pathlib import Path

import pytest
from harness.locks import RENEW, explain, protocol, turn, works
from harness.program import SCENARIOS, assert_golden, holdfast, read, read_json, write

INCIDENTS = SCENARIOS / "incidents"


@pytest.mark.parametrize("name, advice", [("gc-pause", "Make the resource check fencing tokens"),
                                          ("failover-loses-lock", "WAIT until replicas have confirmed the key"),
                                          ("fast-server-clock", "Renew the lease with a watchdog")])
def test_each_demonstrated_failure_is_advised_the_fix_of_the_readme(name, advice):
    assert re.search(f"remedy {advice} [^.]*. The price: ", holdfast("run --set seeds=5 --explain", name).text)


def test_each_demonstrated_fix_reads_as_a_success():
    result = holdfast("run gc-pause-fenced failover-wait-link-held fast-server-clock-watchdog --seeds 5")
    for verdict in ("data protected despite two holders", "no violation", "no harm from a lease"):
        assert verdict in result.text
    page = read("reports-out/failover-wait-link-held-sim-seed-1.trace.html")
    assert re.search(r"(?s)WAIT 1 \d+ -&gt; 0.*B: acquire jobs/42[^<]* -&gt; ok", page)


def test_watchdog_that_stops_after_an_error_is_told_to_go_on():
    renew = {"send": ["PEXPIRE", "$key", "$lease_ms"], "expect": 1}
    result = explain(protocol(claim="none", renew=[renew], every="600ms", renew_after_error=False),
                     clients={"A": works("4s", "0s", "0s"), "B": turn("1s")},
                     faults=[{"error": "n1", "client": "A", "text": "BUSY", "at": "500ms", "for": "200ms"}])
    assert_golden("remedy_for_a_watchdog_that_stops", result.paragraph("^remedy"))


@pytest.mark.long
def test_remedies_of_incidents_agree_with_the_tested_fixes():
    assert "8 of 8" in holdfast("run --explain", INCIDENTS).output
    results = {one["name"]: one for one in read_json("reports-out/report.json")["scenarios"]}
    for name, remedy, useless in [
        ("flash-sale", "random token.*Renew the lease", "longer TTL"),
        ("redlock-clock", "fencing tokens", "watchdog"),
        ("late-packet", "fencing tokens.*leaves two holders", "watchdog"),
        ("jepsen-split", "replicas: 2, abort_on_loss: true", "WAIT"),
        ("min-replicas", "^WAIT.*replicas: 1", "fencing"),
        ("fast-restart", "appendfsync always", "fencing"),
        # The promoted replica has no replica of its own, so with WAIT it grants no lock.
        ("migration-failover", "^WAIT.*no lock is granted", "longer TTL"),
    ]:
        run = results[name]["violations"][0]
        assert re.search(remedy, " ".join(label["remedy"] for label in run["labels"]))
        outcomes = {fix["name"]: fix["outcome"] for fix in run["fixes"]}
        assert outcomes[useless] not in ("prevents it", "protects the data")
    assert '"power cut" violates' in results["aof-everysec"]["verdict"]
    for page in [*Path().glob("reports-out/*.html"), Path("reports-out/report.md")]:
        assert str(INCIDENTS) not in page.read_text().replace(f"holdfast run {INCIDENTS}", "")  # A command needs its path.


@pytest.mark.long
@pytest.mark.parametrize("name, expect, settings", [
    ("flash-sale", "no violation", ['lock={"ttl":"1s","watchdog":true}']),
    # This remedy has a price: the minority's side gets no lock.
    ("jepsen-split", "sometimes a blocked lock", ["lock.replicas=2", "abort_on_loss=true"]),
    ("min-replicas", "no violation", ["lock.replicas=1"]),
    ("fast-restart", "no violation", ["servers.n1.persistence=aof_always"]),
])
def test_printed_remedies_remove_the_harm(name, expect, settings):
    options = (f"--set={one}" for one in [f"expect={expect}", *settings])
    holdfast("run --seed 500", INCIDENTS / f"{name}.json", *options)


@pytest.mark.long
def test_fix_that_depends_on_the_time_of_the_fault_gets_no_credit():
    # The clock gains 7 s. The key survives only if a renewal falls into that second.
    turn = [{"acquire": "job", "wait": "20s"}, {"work": "8s"}, {"release": "job"}]
    write("a.json", {
        "servers": {"n1": {}},
        "lock": {"ttl": "9s", "watchdog": False},
        "clients": {"A": turn, "B": [{"sleep": "100ms"}, *turn]},
        "faults": [{"clock": "n1", "rate_ppm": 7_000_000, "at": "2500ms", "for": "1s"}],
        "expect": "two holders",
    })
    assert re.search("watchdog.*delays it; it returns if the faults come", holdfast("run a.json --seeds 1 --explain").output)


@pytest.mark.long
@pytest.mark.live
def test_incidents_on_real_redis():
    assert "16 of 16" in holdfast("run --world both", INCIDENTS).output


def outcomes_of(result):
    return {fix["name"]: fix["outcome"] for fix in result.scenarios[0]["violations"][0]["fixes"]}


def test_failover_that_loses_no_key_is_not_blamed_and_wait_only_blocks_the_lock():
    lock = protocol(claim="none", renew=[RENEW], every="4s", renew_after_error=False) | {"ttl": "12s", "request_timeout": "1s"}
    result = explain(lock, servers={"n1": {"sentinels": 3, "down_after": "1s"}, "n2": {"replica_of": "n1"}},
                     clients={"A": works("15s"), "B": works("1s", "10s", "10s")}, faults=[{"crash": "n1", "at": "3800ms"}])
    assert result.labels == {"not-renewed"}
    assert outcomes_of(result).items() >= {"renew after errors": "prevents it", "WAIT": "only blocks the lock"}.items()


@pytest.mark.parametrize("start, outcome", [("1s", "prevents it"), ("40s", "does not prevent it")])
def test_repeated_task_is_advised_a_key_and_offered_a_minimum_hold_only_if_that_works(start, outcome):
    result = explain({"ttl": "60s"}, guarded={"mail": {"checked_by": ["runs-once"]}},
                     clients={"A": turn("0s", "0s", {"write": "mail"}), "B": turn(start, "0s", {"write": "mail"})})
    assert result.labels == {"early-unlock"}
    assert outcomes_of(result)["minimum hold"] == outcome
    assert ("--set lock.min_hold=30s" in result.output) == (outcome == "prevents it")
    assert result.findings[0]["remedy"].startswith("Give the job an idempotency key")


@pytest.mark.parametrize("work, is_needed", [("5s", True), ("1s", False)])
def test_safe_page_names_only_a_protection_that_the_run_needed(work, is_needed):
    explain({"watchdog": True}, clients={"A": works(work), "B": turn("500ms")})
    assert ("Without the watchdog, this run has two holders" in read("reports-out/case-sim-seed-1.trace.html")) == is_needed


@pytest.mark.parametrize("is_fenced", [True, False])
def test_waiter_that_is_cut_off_gets_no_advice_about_data(is_fenced):
    result = explain({"fencing": is_fenced}, guarded={"data": {"fencing": is_fenced}},
                     servers={"n1": {"sentinels": 3, "down_after": "1s"}, "n2": {"replica_of": "n1"}},
                     clients={"A": turn("1s", "40s", {"write": "data"}), "B": turn("5s", "5s", {"write": "data"})},
                     faults=[{"partition": [["A"], ["n1", "n2", "s1", "s2", "s3", "B"]], "at": "500ms"}])
    assert result.labels == {"unreachable"}
    assert not re.search("(?i)fencing|resource", result.findings[0]["remedy"])
