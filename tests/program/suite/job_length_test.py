"""The job with which the table is measured."""

import pytest
from harness.locks import ONE_SERVER
from harness.program import assert_golden, holdfast, read_json, write
from harness.tables import DURABLE, FIXED_LEASE, PLAIN, assert_worse, measure, record, record_rows, table, with_lock

pytestmark = pytest.mark.fixes(False)


def jobs():
    return [search["work"] for search in read_json("reports-out/test/findings.json")["searches"]]


@pytest.mark.long
def test_ttl_below_the_job_of_the_files_clients_fails_even_with_update():
    steps = [{"acquire": "job", "wait": "60s"}, {"read": "data"}, {"repeat": 5, "steps": [{"work": "1s"}]},
             {"write": "data"}, {"release": "job"}, {"sleep": "9s"}]
    lock = {"servers": DURABLE, "lock": FIXED_LEASE["lock"], "guarded": {"data": {}},
            "clients": {"w": {"count": 2, "steps": steps}}}
    record(lock)
    assert jobs() == [5]
    safe = {name for name, row in table().items() if row["one_holder"]}

    # A TTL that is still long enough lowers the tolerances, but brings no new harm.
    assert_worse(with_lock(lock, ttl="15s"), "pause", "This is a trade-off", options=["--row", "all"])
    assert {name for name, row in table().items() if row["one_holder"]} == safe

    write("mylock.json", with_lock(lock, ttl="4s"))
    holdfast("test --update", status=1)
    assert table()["no fault"]["missed"]
    assert not any(row["one_holder"] for row in table().values())


def test_job_that_is_aborted_without_a_fault_fails():
    lock = {"servers": DURABLE, "lock": {"ttl": "10s"}, "abort_on_loss": True}
    record_rows(lock, "no fault")
    row = measure(with_lock(lock, max_hold="1s"), "no fault", status=1)
    assert row["missed"] and row["one_holder"]
    holdfast("test --row eviction", status=1)


def test_assumed_job_is_stated_and_then_kept_by_the_baseline():
    assert_golden("assumed_job", record(PLAIN).paragraph("Assumed"))
    measure(with_lock(PLAIN, ttl="1m"), "no fault")
    assert jobs() == [5]


def test_files_without_a_job_share_one():
    write("a.json", PLAIN)
    write("b.json", {"servers": ONE_SERVER, "lock": {"ttl": "10s"}})
    write("c.json", PLAIN | {"work": "8s"})
    write("d.json", {"servers": ONE_SERVER, "lock": {"ttl": "10s"}, "max_blocked": "1m"})
    holdfast("test --row eviction")
    assert jobs() == [5, 5, 8, 30]


def test_job_that_is_too_long_to_simulate_does_not_pass():
    assert measure(FIXED_LEASE | {"work": "8000h"}, "no fault", status=1)["partial"]
