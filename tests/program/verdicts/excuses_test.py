"""A fault excuses a violation only if the run shows that it explains it."""

import pytest
from harness.locks import (SET, THREE_MASTERS, assert_bug, assert_label, assert_passes, assert_separates, driver,
                           explain, flawed, judge, plain, protocol, run, search, shared_state, turn, works)
from harness.program import LOCKS, read_json

pytestmark = pytest.mark.fixes(False)

RENEWED = {"A": works("310s", "0s", "0s"), "B": turn("1s")}


def test_lock_must_work_without_a_minority():  # redlock-rb 2.0.1
    assert_separates("error-fails-attempt", "progress", "crash n3.* A: acquire job -> failed .* n1 and n2: SET",
                     servers=THREE_MASTERS, clients={"A": turn() + turn("15s", "0s")},
                     faults=[{"crash": "n3", "at": "2s"}])


def test_dead_majority_excuses_a_waiter():
    result = run(flawed(), servers=THREE_MASTERS, clients={"A": turn() + turn("15s", "10s")},
                 faults=[{"crash": name, "at": "2s"} for name in ("n2", "n3")])
    assert result.labels == {"unreachable"}
    assert not result.bugs


def test_fault_elsewhere_does_not_excuse_a_leftover_key():  # Redisson 3.19.3
    assert_separates("no-cleanup", "key-left-behind", options={"replicas": 1},
                     servers={"n1": {}, "r": {"replica_of": "n1"}},
                     clients={"A": turn() + turn("2s", "0s"), "B": turn("3.5s")},
                     faults=[{"partition": ["n1", "r"], "at": "1.5s", "for": "1.5s"}])


@pytest.mark.parametrize("heartbeat_ms", [5_000, 10_000])
def test_queue_entry_of_a_lost_waiter_is_no_bug(heartbeat_ms):
    lock = {"driver": str(LOCKS / "queue_lock.py"), "ttl": "3s", "retry": "200ms",
            "options": {"heartbeat_ms": heartbeat_ms}}
    result = run(lock, clients={"A": works("2s", "0s", "0s"), "B": turn("500ms", "1500ms"),
                                "C": turn("2100ms", "20s")},
                 faults=[{"partition": ["B", "n1"], "mode": "refuse", "at": "1900ms", "for": "2s"}])
    assert not result.bugs


def test_ordinary_drift_hides_no_bug():
    result = judge("test --budget 300runs", protocol(claim="deadline_from_reply"),
                   servers={"n1": {"clock": {"rate_ppm": 20}}})
    assert result.bugs == {"unchecked-validity", "wrong-deadline"}


def test_slow_clock_that_recovers_before_the_stated_deadline_is_no_bug():
    on = {"client": "A", "point": "quorum_counted"}
    result = run({"protocol": "set-nx-px"}, clients={"A": works("7s", "0s", "4s"), "B": turn("1s")},
                 faults=[{"clock": "A", "rate_ppm": -400000, "for": "2.8s", "on": on},
                         {"pause": "A", "for": "1.7s", "on": on}])
    assert not result.bugs
    assert "two holders" in result.text


@pytest.mark.long
def test_wrong_clocks_are_no_bug_of_an_absolute_expiry_time():
    result = judge("test --budget 1000runs --faults clock", {"protocol": "pxat-client-clock"})
    assert (result.status, result.bugs) == (0, set())


def test_tiny_fsync_hides_no_bug():
    result = run(protocol(release=[{"send": ["GET", "$key"]}]), servers={"n1": {"persistence": "aof_always"}},
                 clients={"A": turn(), "B": turn("1s")},
                 faults=[{"slow_fsync": "n1", "by": "1us", "at": "0s"}])
    assert_label(result, "key-left-behind")


def test_frozen_clock_is_no_late_grant():
    freeze = {"clock": "A", "freeze": True, "on": {"client": "A", "point": "acquire_sent"}, "for": "10ms"}
    assert not run({}, clients={"A": turn("1s")}, faults=[freeze]).labels


def test_short_ttl_is_not_long_work():
    lock = protocol(acquire=[{**SET, "send": SET["send"][:-1] + ["1600"]}])
    assert_label(run(lock, clients={"A": works("1.9s", "0s", "0s"), "B": turn("1s")}), "short-ttl")
    # Beside a wrong clock, the same overlap gets no cause.
    assert judge("test --budget 300runs", lock).bugs - {"mutual-exclusion"} == {"short-ttl"}


def test_refused_try_excuses_no_later_refusal():
    clients = {"A": works("200ms", "0s", "0s"), "B": turn("100ms", "0s") + turn("800ms", "0s")}
    clients["B"][1]["on_failure"] = "skip"
    assert run(shared_state("refusal-leaks"), clients=clients).bugs == {"progress"}
    assert_passes(run(shared_state(), clients=clients))


def test_extend_that_fails_at_once_after_the_lease_is_not_slow():
    late = turn("0s", "0s", {"check_held": "job"}, {"work": "4s"}, {"extend": "job"})
    assert_passes(run(shared_state(), clients={"A": late, "B": turn("5s")}))


def test_partition_counts_from_the_first_message_that_it_touches():
    # A renews at 0.5 s and 1 s. Only the last 0.3 s of the partition hinder it, which is short.
    partition = {"partition": ["A", "n1"], "at": "550ms", "for": "750ms"}
    result = run(shared_state("error-ends-watchdog", watchdog=True), clients=RENEWED, faults=[partition])
    assert result.bugs == {"not-renewed"}
    assert_passes(run(shared_state(watchdog=True), clients=RENEWED, faults=[partition]))


def test_watchdog_that_is_only_late_is_a_weakness():
    error = {"error": "n1", "client": "A", "text": "MISCONF", "writes_only": True, "at": "1200ms", "for": "100ms"}
    result = run(shared_state("renews-rarely", watchdog=True), clients=RENEWED, faults=[error])
    assert (result.bugs, result.labels) == (set(), {"watchdog-gives-up"})


@pytest.mark.fixes(True)
def test_restart_excuses_a_lost_key_only_if_it_lost_data():
    clients = {"A": works("20s", "0s", "0s"), "B": turn("1s", "60s")}
    for persistence, limit in (("aof_always", "outage"), ("none", "restart")):
        result = explain({"ttl": "3s", "replicas": 1}, clients=clients,
                         servers={"n1": {"persistence": persistence}, "n2": {"replica_of": "n1"}},
                         faults=[{"restart": "n1", "at": "500ms"}])
        assert result.labels == {limit}
        assert ("Stop working once the lease is lost" in result.text) == (limit == "outage")


def test_long_sync_delay_excuses_nothing_without_a_sync():
    servers = {"n1": {"repl_diskless_sync_delay": "6s"}, "r1": {"replica_of": "n1"}}
    assert run(plain(breaks=True), servers=servers, clients={"A": turn()}).bugs


def test_bug_keeps_its_label_beside_an_excused_overlap():
    result = search(read_json(LOCKS / "blind-semaphore.json"), "")
    assert result.status == 1 and "false-renewal" in result.bugs


def test_eviction_excuses_a_failed_release_even_after_a_renewal():
    assert search(read_json(LOCKS / "second-key.json"), "--faults evict").status == 0


def test_short_request_timeout_excuses_no_stall():
    assert_bug(search(read_json(LOCKS / "no-ttl-short-timeout.json"), ""), "key-without-ttl")


def test_contender_may_remove_an_expired_entry():
    result = run(driver("two_sorted_sets"), clients={"A": works("3s"), "B": turn("1s")})
    assert (result.bugs, result.labels) == (set(), {"long-work", "long-ttl"})


def test_error_reply_to_one_client_excuses_no_later_hold():
    error = {"error": "n1", "client": "A", "text": "OOM", "at": "400ms", "for": "200ms"}
    clients = {"A": works("1s") + works("4s", "20s", "0s"), "B": turn("22s")}
    for variant, bugs in (("error-ends-all-watchdogs", {"not-renewed"}), ("", set())):
        result = run(driver("lock_service", watchdog=True, variant=variant), clients=clients, faults=[error])
        assert result.bugs == bugs


def test_wrong_clock_may_move_a_deadline_by_a_few_milliseconds():
    clients = {"A": works("3s"), "B": turn("5s")}
    for fault in ({"rate_ppm": 80_000, "at": "1920ms", "for": "1s"}, {"rate_ppm": -80_000, "at": "0s", "for": "10ms"}):
        result = run(protocol(claim="deadline"), clients=clients, faults=[{"clock": "A", **fault}])
        assert result.labels <= {"client-clock", "long-work"}


def test_late_renewal_is_not_excused_by_a_short_fault():
    result = run({**driver("renewal_chain", watchdog=True), "ttl": "16s"},
                 clients={"A": works("40s"), "B": turn("3s", "30s")},
                 faults=[{"error": "n1", "client": "A", "text": "OOM", "at": "9s", "for": "3s"}])
    assert result.labels == {"watchdog-gives-up", "library-crash-in-thread"}


def test_lock_must_follow_a_failover():
    servers = {"n1": {"sentinels": 3, "down_after": "1s", "failover_timeout": "5s"}, "n1r": {"replica_of": "n1"}}
    for mistake, bugs in (("asks-sentinel-once", {"progress"}), ("", set())):
        result = run(driver("any_topology", mistake=mistake), servers=servers, until="400s",
                     clients={"A": turn() + turn("360s")}, faults=[{"crash": "n1", "at": "3s", "restart_after": "10s"}])
        assert (result.status, result.bugs) == (len(bugs), bugs)


LATE_RELEASE = {"A": works("3s", "1s", "0s"), "B": works("1500ms", "3500ms", "0s"), "C": works("100ms", "4200ms", "5s")}


@pytest.mark.parametrize("host, bugs", [("r", {"deleted-by-non-owner"}), ("n1", set())])
def test_restart_excuses_a_lost_key_only_on_the_master(host, bugs):
    assert run({"protocol": "bare-del"}, servers={"n1": {}, "r": {"replica_of": "n1"}}, clients=LATE_RELEASE,
               faults=[{"crash": host, "at": "3600ms", "restart_after": "100ms"}]).bugs == bugs


@pytest.mark.parametrize("steps, bugs", [([{"sleep": "6s"}], {"deleted-by-non-owner"}),
                                         (turn("9s"), {"deleted-by-non-owner"}),
                                         ([{"acquire": "other"}, {"sleep": "1s"}, {"release": "other"}], {"deleted-by-non-owner"}),
                                         (turn("200ms"), set())])
def test_wall_clock_excuses_only_what_follows_a_call_of_its_client(steps, bugs):
    lock = protocol(claim="none", clock="wall", release=[{"send": ["DEL", "$key"]}])
    assert run(lock, clients=LATE_RELEASE | {"Z": steps}, faults=[{"clock": "Z", "step": "20ms", "at": "100ms"}]).bugs == bugs


def test_dead_replica_excuses_a_stall_only_if_the_lock_waits_for_it():
    scenario = {"servers": {"n1": {}, "r": {"replica_of": "n1"}}, "clients": {"A": works("2s"), "B": turn("1s")},
                "faults": [{"crash": "r", "at": "200ms"}, {"crash": "A", "at": "500ms"}]}
    assert run({"protocol": "setnx-only"}, **scenario).bugs == {"key-without-ttl"}
    counts = {"script": "return redis.call('INFO', 'replication'):find('connected_slaves:0') and 0 or 1", "expect": 1}
    for waits in {"replicas": 1}, flawed(replicas=1), protocol(acquire=[counts, SET]):
        assert not run(waits, **scenario).bugs


def test_frozen_clock_of_a_waiter_explains_a_slow_handover():
    result = run({"protocol": "set-nx-px"}, clients={"A": works("300ms"), "B": turn("200ms")},
                 faults=[{"clock": "B", "freeze": True, "at": "250ms", "for": "4s"}], expect={"slow-handover": "violated"})
    assert result.labels == {"client-clock"}
