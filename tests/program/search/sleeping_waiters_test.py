"""A search in which waiters skip polls reports what one with every poll reports."""

import pytest
from harness.locks import ONE_SERVER, THREE_MASTERS, driver, judge
from harness.program import ANY_VERDICT, LOCKS, enter_new_folder, holdfast
from harness.tables import REPLICATED, table

pytestmark = pytest.mark.fixes(False)


def polling(waiter, ttl="3s"):
    return driver("polling_lock", waiter=waiter) | {"ttl": ttl, "retry": "100ms"}


def assert_same_both_ways(test):
    def results(option):
        result, rows = test(option), table()
        return ({one["id"] for one in result.findings if one["label"] != "design limit"},
                {name: [row.get(cell) for cell in ("one_holder", "tolerance", "data", "bug")] for name, row in rows.items()},
                {name: row.get("blocked") for name, row in rows.items()})

    *sleeping, blocked = results("")
    *exact, exactly_blocked = results("--every-poll")
    assert sleeping == exact
    assert blocked == pytest.approx(exactly_blocked, abs=0.21)  # The phase of a poll, and the rounding.


def test_figure_and_its_evidence_come_from_a_run_with_every_poll():
    assert_same_both_ways(lambda option: judge(f"test --row=cancel {option}", polling("jitter")))
    judge("test --row=cancel", polling("jitter"))
    row = table()["cancel"]
    evidence = f"run {row['evidence'][-1]} --allow-exec --set"
    holdfast(evidence, f"max_blocked={row['blocked']}s")
    holdfast(evidence, f"max_blocked={row['blocked'] - 0.1:.1f}s", status=1)


@pytest.mark.parametrize("servers, lock", [
    (ONE_SERVER, {}), (ONE_SERVER, {"wake": "poll", "watchdog": False}), (REPLICATED, {"replicas": 1, "fencing": True}),
    (ONE_SERVER, {"ttl": "10s", "retry": "500ms", "watchdog": False}),
    pytest.param(THREE_MASTERS, {"algorithm": "redlock"}, marks=pytest.mark.long)])
def test_built_in_lock_has_the_same_findings_and_table(servers, lock):
    assert_same_both_ways(lambda option: judge(f"test {option}", {"ttl": "5s"} | lock, servers=servers))


@pytest.mark.parametrize("servers, lock", [(THREE_MASTERS, {"algorithm": "redlock", "ttl": "30s"}),
                                           (ONE_SERVER, {"ttl": "300s", "retry": "5s"})])
def test_built_in_lock_recovers_no_sooner_for_having_slept(servers, lock):
    def blocked(option):
        judge(f"test --row=outage --row=partition {option}", lock, servers=servers)
        return {name: row["blocked"] for name, row in table().items()}

    # Runs with all polls are more work, so fewer random incidents can lengthen their cells.
    slept, polled = blocked(""), blocked("--every-poll")
    assert slept.keys() == polled.keys() and all(slept[row] >= polled[row] for row in slept)


@pytest.mark.long
@pytest.mark.parametrize("waiter, weaknesses", [("backs-off", {"slow-handover"}), ("counts", set())])
def test_lock_that_notices_a_sleep_keeps_its_verdict(waiter, weaknesses):
    result = judge("test --max-faults=0", polling(waiter), status=0)
    assert result.weaknesses == weaknesses


@pytest.mark.drivers
@pytest.mark.parametrize("file", sorted(LOCKS.glob("planted/*.json")), ids=lambda file: file.stem)
def test_planted_and_correct_locks_have_the_same_findings_and_tables(file):
    def test(option):
        enter_new_folder()
        # With their own retry delay, these locks poll too seldom to sleep.
        return holdfast(f"test --jobs=1 --save-in=findings --set lock.retry=80ms {option}", file, status=ANY_VERDICT)

    assert_same_both_ways(test)
