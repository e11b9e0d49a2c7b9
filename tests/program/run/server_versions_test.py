"""The commands and rules of each server version, and commands that the simulator lacks."""

import os
import re

import pytest
from harness.locks import DELETE, assert_passes, judge, plain, protocol, run, search, turn, works
from harness.program import ANY_VERDICT, LOCKS, SCENARIOS, holdfast, read, read_json, run_scenario, write
from harness.servers import real_server

ADVICE = 'rejected DELEX, which Redis 8.0.2 lacks; if your server has it, set "version": "8.4"'
CLIENTS = {"A": turn(), "B": turn("200ms") + [{"sleep": "1s"}]}


@pytest.mark.parametrize("command, release, status",
                         [pytest.param("test --max-faults 0", "DELEX?", 0, marks=pytest.mark.long),
                          ("run --seeds 1", "DELEX?", 0),
                          ("test", "DELEX", 3)])
def test_newer_command_is_named_after_a_pass_and_after_an_error(command, release, status):
    result = judge(command, plain(wait="once", release=release), status=status)
    assert ADVICE in result.text


def test_newer_option_in_a_script_is_named():
    release = [{"script": "redis.pcall('SET', 'x', 1, 'IFEQ', 0)"}, DELETE]
    assert "rejected SET IFEQ" in run(protocol(release=release)).text


def test_later_release_has_the_command_and_shows_its_misuse():
    result = search(plain(release="DELEX?"), "", servers={"n1": {"version": "8.8"}})
    assert result.bugs == {"deleted-by-non-owner"}
    assert "rejected DELEX" not in result.text


@pytest.mark.parametrize("version, status", {"9.0.1": 0, "valkey-9.1": 0, "6.0": 0, "7": 0, "valkey-7.2": 0,
                                             "5.0": 2, "10.0": 2, "valkey-7.0": 2}.items())
def test_version_must_be_a_known_release(version, status):
    run({}, servers={"n1": {"version": version}}, status=status)


def rejects(version, command, in_script):
    step = {"script": f"redis.pcall({', '.join(map(repr, command.split()))})"} if in_script else {"send": command.split()}
    result = run(protocol(release=[DELETE, step]), servers={"n1": {"version": version}}, status=ANY_VERDICT)
    return 'which Redis 6.0.20 lacks; if your server has it, set "version": "6.2"' in result.text


@pytest.mark.parametrize("command", ["SET k v GET", "SET k v NX PXAT 1", "SET k v exat 1", "GETDEL k", "GETEX k", "LPOP k 2",
                                     "LMOVE a b LEFT LEFT", "SMISMEMBER k a", "ZADD k CH GT 1 a", "ZRANGE k 0 1 BYSCORE",
                                     "XADD k MAXLEN ~ 5 LIMIT 1 * a b", "XRANGE k (1-1 +"])
def test_redis_6_0_lacks_what_6_2_added(command):
    assert rejects("6.0", command, in_script=False) and rejects("6.0", command, in_script=True)
    assert not rejects("6.2", command, in_script=False)


@pytest.mark.parametrize("command", ["SET get pxat PX 9 NX", "ZADD gt 1 gt", "XADD k MAXLEN 5 * minid limit", "LPOP k"])
def test_redis_6_0_takes_a_newer_option_as_a_key_or_a_value(command):
    assert not rejects("6.0", command, in_script=False)


def test_redis_6_0_restores_a_ttl_from_its_aof():
    assert_passes(run({"ttl": "5s"}, servers={"n1": {"version": "6.0", "persistence": "aof_always"}},
                      clients={"A": works("2s"), "B": turn("1s")},
                      faults=[{"crash": "n1", "at": "500ms", "restart_after": "10ms"}]))


@pytest.mark.parametrize("name, step", {"PFADD": {"script": "redis.call('PFADD', 'audit', 'a')"},
                                        "SETBIT": {"send": ["SETBIT", "$key", "0", "1"]}}.items())
def test_what_is_not_simulated_gives_no_verdict(name, step):
    for command in ("run --seeds 1", "test --budget 30runs"):
        result = judge(command, protocol(release=[step, DELETE]), clients=CLIENTS,
                       servers={"n1": {"version": "8.4"}}, status=3)
        assert name in result.text


@pytest.mark.parametrize("probe", ["'SENTINEL', 'MASTERS'", "'NOSUCHCOMMAND'", "'CLUSTER', 'NOSUCHTHING'"])
def test_command_that_redis_rejects_too_is_only_rejected(probe):
    assert_passes(run(protocol(release=[{"script": f"redis.pcall({probe})"}, DELETE])))


def test_driver_may_ask_whether_its_server_is_a_sentinel():
    probe = "    with contextlib.suppress(redis.ResponseError):\n        client.execute_command('SENTINEL', 'MASTERS')\n"
    write("lock.py", "import contextlib\n" + read(LOCKS / "reused_token.py").replace("    value = ", probe + "    value = "))
    assert_passes(run({"driver": os.path.abspath("lock.py"), "options": {"value": "{}"}}, clients=CLIENTS))


@pytest.mark.live
@pytest.mark.long
def test_no_command_of_a_real_server_is_taken_for_an_unknown_one():
    with real_server() as server:
        info = server.info()
        names = server.connection_pool.get_connection("COMMAND")
        names.send_command("COMMAND", "LIST")
        names = names.read_response()
    version = f"valkey-{info['valkey_version']}" if "valkey_version" in info else info["redis_version"]

    def is_unknown(name):
        text = run(protocol(acquire=[{"send": name.split("|"), "expect": "never"}]), servers={"n1": {"version": version}},
                   clients={"A": turn("0s", "0s")}, status=(1, 2, 3)).text
        return re.search("unknown (sub)?command", text) and "lacks" not in text

    # Clients merely try the subcommands of CLIENT.
    assert [name for name in names if not name.startswith("client|") and is_unknown(name)] == []


@pytest.mark.live
def test_what_is_not_simulated_runs_live():
    audit = {"script": "redis.call('PFADD', 'audit', 'a')"}
    lock = {**protocol(release=[audit, DELETE]), "request_timeout": "500ms"}  # Clients linger for four of these.
    assert_passes(judge("run --world live", lock, clients=CLIENTS, worlds=["sim", "live"]))


def test_redis_7_0_has_its_own_rules():
    run = "run --seeds 20 --set servers.n1.version=7.0"
    holdfast(run, "--set=expect={}", "--set=min_checked=0", SCENARIOS / "servers/redis-server/wait-ignores-reads.json")
    holdfast(run, '--set=expect="a lease without its key"', SCENARIOS / "servers/valkey-server/replica-keeps-open-slot.json")


def test_default_version_has_the_newer_rule_for_wait():
    scenario = read_json(SCENARIOS / "servers/redis-server/wait-ignores-reads.json")
    del scenario["servers"]["n1"]["version"]
    run_scenario(scenario, "--seeds", "20")


@pytest.mark.live
def test_replay_names_the_installed_version():
    result = run_scenario({
        "servers": {"n1": {}}, "lock": {"ttl": "1s", "watchdog": False}, "seeds": 1,
        "clients": {"A": works("2s", "0s", None), "B": works("100ms", "1300ms", None)}}, "--world", "both", status=1)
    assert re.search(r"replay: .*--set servers\.n1\.version=", result.output)
