"""A host name moves in a live run as it does in the simulator."""

import pytest
from harness.locks import works
from harness.program import LOCKS, ROOT, holdfast, run_scenario

pytestmark = pytest.mark.live

MOVE = {"promote": "r1", "at": "200ms", "name_moves_after": "100ms"}
FAILOVER = {"servers": {"n1": {}, "r1": {"replica_of": "n1"}}, "worlds": ["sim", "live"], "seeds": 2, "faults": [MOVE],
            "clients": {"A": works("1ms", "1s", None)}}


def with_driver(**options):
    return FAILOVER | {"lock": {"driver": str(LOCKS / "looks_up_host.py"), "ttl": "2s", "options": options}}


@pytest.mark.parametrize("name", ["name-moves-client-follows", "name-moves-without-key"])
def test_built_in_lock_follows_the_name(name):
    assert "2 of 2 expectations met" in holdfast("run --world both --seeds 2", name).text


@pytest.mark.parametrize("stays, fact", [(False, "A acquired"), (True, "A never acquired")])
def test_old_address_still_leads_to_the_old_master(stays, fact):
    # B has the lock on the new master later, because its process starts after the move.
    run_scenario(with_driver(stays=stays) | {
        "clients": FAILOVER["clients"] | {"B": works("1ms", "1s", None)}, "requires": [fact, "B acquired"],
        "faults": [MOVE | {"old_master_demoted_after": "0s"}, {"crash": "B", "at": "200ms", "restart_after": "500ms"}]},
        "--allow-exec", "--world=both")


def test_promotion_takes_over_the_address_to_which_the_name_has_moved():
    run_scenario(FAILOVER | {
        "servers": FAILOVER["servers"] | {"r2": {"replica_of": "n1"}}, "lock": {"ttl": "2s"}, "requires": ["A acquired"],
        "faults": [MOVE, {"crash": "n1", "at": "400ms"}, {"crash": "r1", "at": "400ms"}, {"promote": "r2", "at": "600ms"}]},
        "--world=both")


def test_own_dns_query_gives_no_verdict():
    result = run_scenario(with_driver(asks_dns=True) | {"worlds": ["live"]}, "--allow-exec", "--world=live", status=3)
    assert "a driver sends its own DNS queries" in result.text


def test_driver_that_may_bypass_the_resolver_is_refused():
    command = ["sh", str(ROOT / "scenarios/drivers/python/launch.sh"), str(LOCKS / "looks_up_host.py")]
    result = run_scenario(FAILOVER | {"lock": {"driver": command}, "worlds": ["live"]}, "--allow-exec", "--world=live", status=2)
    assert "may not use the C library's resolver" in result.text
