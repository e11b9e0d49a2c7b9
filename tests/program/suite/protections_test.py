"""What a version check, a store's token and an idempotency key do, and what they do not."""

import random
import re

import pytest
from harness.locks import ONE_SERVER, driver, explain, turn
from harness.program import holdfast, run_scenario, write
from harness.tables import FENCED, PLAIN, REPLICATED, assert_worse, measure, record_rows, table, with_lock

pytestmark = pytest.mark.fixes(False)

READ, WRITE, ADD = {"read": "data"}, {"write": "data"}, {"write": "data", "add": 1}
ON_READ = ["version", "store_token"]
TASK = {"protection": "idempotency_key", "checked_by": ["runs-once"]}


def overlap(resource, a, b):
    """A's lease ends after 2 s, and B enters at 2.5 s."""
    return explain({"protocol": "set-nx-px"}, guarded={"data": resource},
                   clients={"A": turn("0s", "0s", *a), "B": turn("2500ms", "0s", *b)})


def violated(result):
    return {one["check"] for one in result.scenarios[0]["checks"] if one["violated"]}


def damage(result):
    return violated(result) & {"stale-write", "lost-update", "runs-once"}


def work(length):
    return {"work": length}


@pytest.mark.parametrize("protection", [*ON_READ, "none", "idempotency_key"])
def test_only_a_check_that_rests_on_the_read_prevents_a_lost_update(protection):
    result = overlap({"protection": protection, "checked_by": ["lost-update"]}, [READ, work("3s"), ADD], [READ, ADD])
    assert "mutual-exclusion" in violated(result)
    assert damage(result) == (set() if protection in ON_READ else {"stale-write", "lost-update"})


@pytest.mark.parametrize("protection", ON_READ)
def test_blind_write_is_not_protected(protection):
    result = overlap({"protection": protection}, [work("3s"), WRITE], [READ, ADD])
    assert damage(result) == {"stale-write"} and "does not depend on a read" in result.text
    lucky = overlap({"protection": protection}, [WRITE, work("3s")], [READ, ADD])
    assert not damage(lucky) and "protected_by" not in lucky.scenarios[0]


@pytest.mark.parametrize("protection, loser", [("version", "B"), ("store_token", "A")])
def test_version_favours_the_first_writer_and_a_token_the_last_reader(protection, loser):
    clients = {"A": turn("0s", "0s", READ, work("3s"), ADD), "B": turn("2500ms", "0s", READ, work("1s"), ADD)}
    scenario = {"servers": ONE_SERVER, "lock": {"ttl": "2s", "watchdog": False}, "guarded": {"data": {"protection": protection}},
                "clients": clients, "expect": "two holders", "requires": [f"{loser} was refused"]}
    assert "data protected despite two holders" in run_scenario(scenario, "--seeds=5").text


@pytest.mark.parametrize("protection", ON_READ)
def test_former_holder_that_reads_afresh_does_no_damage(protection):
    assert not damage(overlap({"protection": protection, "checked_by": ["lost-update"]}, [work("3s"), READ, ADD], [READ, ADD]))


def test_idempotency_key_gives_a_task_one_effect_and_blocks_nobody():
    steps = [work("3s"), WRITE], [WRITE]
    assert damage(overlap({"checked_by": ["runs-once"]}, *steps)) == {"runs-once", "stale-write"}
    result = overlap(TASK, *steps)
    assert not damage(result) and "blocked" not in result.output
    assert "refused by the idempotency key" in result.text


@pytest.mark.parametrize("seed", range(6))
def test_no_update_is_lost_in_any_order_of_reads_and_writes(seed):
    rng = random.Random(seed)

    def job():
        return [step for one in (READ, ADD, *rng.choice([(), (ADD,), (READ, ADD)])) for step in (
            {"work": {"uniform": ["0s", "2s"]}}, one)]

    scenario = {"servers": ONE_SERVER, "lock": {"ttl": "1s", "watchdog": False}, "seeds": 100,
                "clients": {name: turn("0s", "20s", *job()) for name in "ABC"},
                "faults": [{"delay": ["A", "guarded"], "by": f"{rng.randrange(1, 2000)}ms", "at": "500ms", "for": "2s"}]}
    for protection in "none", ON_READ[seed % 2]:
        guarded = {"data": {"protection": protection, "checked_by": ["lost-update"]}}
        assert bool(damage(run_scenario(scenario | {"guarded": guarded}, status=1))) == (protection == "none")


@pytest.mark.parametrize("resource, name", [({"protection": "version"}, "the version check"),
                                            ({"protection": "store_token"}, "the store's token"), (TASK, "the idempotency key")])
def test_table_names_the_protection_that_held(resource, name):
    write("mylock.json", PLAIN | {"servers": REPLICATED, "guarded": {"data": resource},
                                  "survives": {"failover": True, "pause": "1m"}})
    assert f"The data is protected by {name}. Your store must" in holdfast("test --row failover --row pause").text
    assert {(row["data"], row["protected_by"]) for row in table().values()} == {("protected", name)}


@pytest.mark.parametrize("keys, note", [
    ({"guarded": {"data": {"protection": "idempotency_key"}}}, "does not keep different jobs apart"),
    ({"guarded": {"data": {"protection": "version"}}, "clients": {name: turn("0s", "8s", work("1s"), WRITE) for name in "AB"}},
     "does not depend on a read"),
    ({"guarded": {"data": {"protection": "version"}},
      "clients": {name: turn("0s", "8s", READ, ADD) + turn("0s", "8s", work("1s"), WRITE) for name in "AB"}},
     "does not depend on a read"),
    ({"guarded": {"data": {"protection": "store_token", "checked_by": ["runs-once"]}}}, "Only an idempotency key")])
def test_table_gives_no_credit_to_a_protection_that_does_not_fit_the_job(keys, note):
    write("mylock.json", PLAIN | keys | {"survives": {"eviction": True}})
    assert note in holdfast("test --row eviction", status=1).text
    assert table()["eviction"]["data"] == "damaged"


def test_version_holds_where_the_counter_of_the_lock_is_lost():
    lock = FENCED | {"lock": FENCED["lock"] | {"fencing_clock": False}, "survives": {"restart": True}}
    measure(lock, "restart", status=1)
    measure(lock | {"guarded": {"data": {"protection": "version"}}}, "restart")


def test_protected_resource_does_not_hide_one_whose_fencing_fails():
    guarded = {"a": {"protection": "version"}, "b": {"fencing": True}}
    lock = FENCED | {"guarded": guarded, "survives": {"restart": True}}
    measure(with_lock(lock, fencing_clock=False), "restart", status=1)
    write("mylock.json", lock)
    assert re.search("protected by fencing.* protected by the version check", holdfast("test --row restart").text)


def test_read_of_an_earlier_job_does_not_protect_a_blind_write():
    clients = {"A": turn("0s", "0s", READ) + turn("0s", "0s", work("3s"), WRITE), "B": turn("2500ms", "0s", READ, ADD)}
    result = explain({"protocol": "set-nx-px"}, guarded={"data": {"protection": "version"}}, clients=clients)
    assert damage(result) == {"stale-write"}


def test_losing_the_protection_is_worse_than_the_baseline():
    record_rows(PLAIN | {"guarded": {"data": {"protection": "version"}}}, "eviction")
    assert_worse(PLAIN, "eviction", "data protected -> damaged")


@pytest.mark.parametrize("lock", [PLAIN["lock"], driver("flawed_lock") | {"ttl": "2s"}])
def test_tokens_that_the_lock_lacks_are_an_error_that_names_the_alternatives(lock):
    write("mylock.json", {"servers": ONE_SERVER, "lock": lock, "guarded": {"data": {"fencing": True}}})
    error = holdfast("test --row eviction", status=2).text
    assert "mylock.json:1:" in error and '"protection": "version", "store_token" or "idempotency_key"' in error


@pytest.mark.parametrize("resource, lock, advice", [
    ({"protection": "version", "fencing": True}, {"fencing": True}, "remove one"), ({"protection": "verison"}, {}, '"version"'),
    ({"protection": "version"}, {"protocol": "semaphore", "permits": 2}, "needs a single holder")])
def test_protection_that_cannot_work_is_an_error(resource, lock, advice):
    assert advice in run_scenario({"servers": ONE_SERVER, "lock": lock, "guarded": {"data": resource}}, status=2).text


@pytest.mark.fixes(True)
def test_fencing_does_not_protect_a_task_from_running_again():
    task = {"checked_by": ["runs-once"]}
    clients = {"A": turn("0s", "8s", WRITE, work("1s")), "B": turn("200ms", "0s", WRITE)}
    lock = {"servers": ONE_SERVER, "lock": {"ttl": "2s"}, "work": "1s", "clients": clients, "survives": {"eviction": True}}
    fixes = measure(lock | {"guarded": {"data": task}}, "eviction", status=1)["fixes"]
    assert fixes and all("idempotency_key" in fix["options"] and "fencing" not in fix["options"] for fix in fixes)

    write("mylock.json", with_lock(lock, fencing=True) | {"guarded": {"data": task | {"fencing": True}}})
    assert "Only an idempotency key" in holdfast("test --row eviction", status=1).text
    assert table()["eviction"]["data"] == "at risk"


@pytest.mark.fixes(True)
def test_fix_that_adds_a_read_to_the_job_has_its_price_measured():
    task = {"checked_by": ["runs-once"], "protection": "version"}
    write("mylock.json", PLAIN | {"work": "1s", "guarded": {"data": task}, "survives": {"pause": True}})
    assert "Less safe in network delay" in holdfast("test --row pause", status=1).text
