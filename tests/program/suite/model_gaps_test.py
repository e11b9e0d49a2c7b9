"""What Holdfast does not simulate about a server never meets a requirement."""

import json
import re
import subprocess
from pathlib import Path

import pytest
from harness.program import ANY_VERDICT, ROOT, holdfast, read, read_json, run_scenario, write
from harness.servers import real_server

pytestmark = pytest.mark.fixes(False)

REPLICA = {"n2": {"replica_of": "n1"}}
SHARDS = {"n2": {"replica_of": "n1"}, "n3": {}, "n4": {}}
DURABLE = "appendonly yes\nappendfsync always\n"


def lock_file(config=None, more=(), top=(), **keys):
    if config is not None:
        write("redis.conf", config)
        keys["config"] = "redis.conf"
    return {"servers": {"n1": keys, **dict(more)}, "lock": {"ttl": "2s"}, "work": "100ms", **dict(top)}


def measure(file, name, *options, status=ANY_VERDICT):
    """Returns the row of the table, with the result of its command."""
    write("lock.json", file)
    result = holdfast("test lock.json --row", name, *options, status=status)
    return next(row for row in result.searches[0]["table"] if row["row"] == name) | {"result": result}


def require(file, name, *options, status):
    return measure(file | {"survives": {name: True}}, name, *options, status=status)


def warnings(file):
    return measure(file, "no fault")["result"].searches[0]["warnings"]


# -- An empty configuration

@pytest.mark.parametrize("text", ["", "\n", " \r\n\r\n", "# appendonly yes\n", "NOAUTH Authentication required.\n\n",
                                  "include empty.conf\n"])
@pytest.mark.parametrize("config", ["redis.conf", ["redis.conf", {"appendonly": "yes"}]])
def test_file_without_a_directive_is_an_error(text, config):
    write("empty.conf", "")
    write("lock.json", lock_file(text) | {"servers": {"n1": {"config": config}}})
    assert '"redis.conf" has no directive of Redis' in holdfast("test lock.json", status=2).text


def test_empty_object_means_the_defaults():
    # Saved findings contain one if their server's file had nothing that matters to a lock.
    assert measure(lock_file() | {"servers": {"n1": {"config": {}}}}, "eviction", status=0)["one_holder"]


# -- The worst effect is assumed

@pytest.mark.parametrize("config, evicts", [
    ("maxmemory-policy volatile-lru", True), ("maxmemory-policy allkeys-lfu", True),
    ("maxmemory-policy volatile-ttl\nmaxmemory 1gb", True),
    ("maxmemory-policy volatile-lru\nmaxmemory 0", False), ("maxmemory-policy noeviction", False), ("maxmemory 1gb", False)])
def test_evicting_policy_evicts_unless_the_limit_is_zero(config, evicts):
    row = require(lock_file(config), "eviction", status=int(evicts))
    assert row["one_holder"] != evicts
    assert bool(row["result"].searches[0]["warnings"]) == (evicts and "\nmaxmemory" not in config)

    # The saved run has the same server, or it could not evict.
    holdfast("run --seeds=1", row["evidence"][0], status=ANY_VERDICT)


@pytest.mark.fixes(True)
def test_server_that_skips_fsyncs_does_not_survive_a_power_loss():
    require(lock_file(DURABLE + "no-appendfsync-on-rewrite no"), "power loss", status=0)
    skipping = lock_file(DURABLE + "no-appendfsync-on-rewrite yes")
    require(skipping, "restart", status=0)
    row = require(skipping, "power loss", status=1)
    assert not row["one_holder"] and not row["bug"]
    assert "--set servers.n1.config.no-appendfsync-on-rewrite=no" in [fix["options"] for fix in row["fixes"]]


@pytest.mark.parametrize("fsync, skips, after, wait, is_lost", [
    ("everysec", "no", "5s", [], False), ("everysec", "yes", "5s", [], True), ("always", "yes", "5s", [], True),
    ("always", "yes", "35s", [], False), ("always", "yes", "5s", [{"send": ["WAITAOF", "1", "0", "0"]}], False)])
def test_skipped_fsync_loses_what_is_neither_written_back_nor_confirmed(fsync, skips, after, wait, is_lost):
    protocol = {"holdfast-protocol": 1, "name": "set", "claim": "none", "lease": "60s",
                "acquire": [{"send": ["SET", "$key", "$token", "NX", "PX", "60000"], "expect": "OK"}, *wait],
                "release": [{"send": ["DEL", "$key"]}]}
    result = run_scenario({
        "servers": {"n1": {"config": {"appendonly": "yes", "appendfsync": fsync, "no-appendfsync-on-rewrite": skips}}},
        "lock": {"protocol": protocol}, "faults": [{"crash": "n1", "at": after, "power_loss": True, "restart_after": "1s"}],
        "clients": {"A": [{"acquire": "job"}, {"work": "45s"}],
                    "B": [{"sleep": "40s"}, {"acquire": "job", "on_failure": "skip"}, {"work": "1s"}]},
    }, "--seeds=3", status=ANY_VERDICT)
    exclusion = next(one for one in result.scenarios[0]["checks"] if one["check"] == "mutual-exclusion")
    assert exclusion["violated"] > 0 if is_lost else exclusion["held"] == 3


# -- It is simulated

@pytest.mark.parametrize("version, fencing, is_safe", [("6.2.6", True, False), ("6.2.6", False, True),
                                                       ("6.2.7", True, True), ("6.2", True, True), ("7.0.0", True, True),
                                                       ("6.0.16", True, False), ("6.0", True, True)])
def test_script_ignores_min_replicas_before_redis_6_2_7(version, fencing, is_safe):
    """With fencing, the lock acquires by a script."""
    file = lock_file(more=REPLICA, version=version, sentinels=3, down_after="6s", min_replicas_to_write=1,
                     min_replicas_max_lag="1s")
    file |= {"lock": {"ttl": "2s", "watchdog": False, "fencing": fencing}, "guarded": {"data": {"fencing": False}},
             "work": "500ms"}
    assert measure(file, "split brain")["one_holder"] == is_safe


@pytest.mark.parametrize("version, has_option", [("valkey-8.0.2", False), ("valkey-8.1", True), ("valkey-8", True)])
def test_valkey_8_0_lacks_set_ifeq(version, has_option):
    steps = [["SET", "$key", "$token", "NX", "PX", "2000"], ["SET", "$key", "$token", "IFEQ", "$token", "PX", "2000"]]
    protocol = {"holdfast-protocol": 1, "name": "ifeq", "claim": "none", "lease": "2s",
                "acquire": [{"send": one, "expect": "OK"} for one in steps], "release": [{"send": ["DEL", "$key"]}]}
    result = run_scenario(lock_file(version=version) | {"lock": {"protocol": protocol}}, "--seeds=1", status=ANY_VERDICT)
    assert (result.scenarios[0]["grants"] > 0) == has_option


def test_limit_on_clients_is_simulated():
    assert measure(lock_file("maxclients 100"), "no fault", status=0)["blocked"] < 1
    assert measure(lock_file("maxclients 1"), "no fault")["blocked"] is None


# -- Its rows are not tested

SENTINELS = {"more": REPLICA, "sentinels": 3, "down_after": "1s"}
CLUSTER = {"more": SHARDS, "top": {"cluster": {}}}


@pytest.mark.parametrize("config, keys, touched, spared", [
    ("tls-port 6380", {}, "network delay", "client crash"),
    (DURABLE + "aof-load-truncated no", {}, "power loss", "restart"),
    ('save ""\nshutdown-on-sigterm save now', {}, "restart", "eviction"),
    ("repl-diskless-load swapdb", {"more": REPLICA}, "failover", "restart"),
    ("hz 1", SENTINELS, "outage", "client crash"),
    ("rename-command CONFIG secret", SENTINELS, "split brain", "eviction"),
    ("cluster-allow-reads-when-down yes", CLUSTER, "failover", "slot migration"),
    ('rename-command MIGRATE ""', CLUSTER, "slot migration", "client crash"),
    ("maxmemory 1gb\ninclude /missing/conf.d/*.conf", {}, "eviction", "no fault"),
    ("maxmemory 1gb\ninclude conf.d/*.conf", {}, "power loss", "no fault"),
    (None, {"version": "9.0"}, "restart", "client crash"),
    (None, {"version": "7.0.10", "persistence": "aof_everysec"}, "power loss", "restart"),
    (None, {"version": "7.0.4", **CLUSTER}, "slot migration", "client crash"),
    (None, {"version": "6.0", **CLUSTER}, "failover", "slot migration"),
])
def test_gap_leaves_only_its_rows_not_tested(config, keys, touched, spared):
    file = lock_file(config, **keys) | {"max_blocked": "1000s"}
    row = measure(file, touched, status=1)
    assert row["missed"] and not row["tested"] and not any(form["tested"] for form in row["forms"].values())
    assert f"a requirement is not tested in {touched}" in row["result"].text
    assert any(row["gap"] in one for one in row["result"].searches[0]["warnings"])
    assert measure(file, spared, status=0)["tested"]


@pytest.mark.parametrize("config", ["user app on >pw ~* &* +@all -wait", "user app on >pw ~lock:* &* +@all", "aclfile users.acl",
                                    "user default on nopass +@read",
                                    "import-mode yes",
                                    "loadmodule /lib/redisraft.so\nloadmodule /lib/rejson.so", "port 1\nexpire-keys-later yes",
                                    "port 1\nraft.quorum-reads no"])
def test_gap_in_every_run_fails_until_the_file_rules_it_out(config):
    file = lock_file(config)
    row = measure(file, "no fault", status=1)
    assert not row["tested"]

    # Follow the advice.
    file["servers"]["n1"]["config"] = ["redis.conf", json.loads(row["result"].searches[0]["warnings"][0].rsplit(" with ", 1)[1])]
    assert measure(file, "no fault", status=0)["result"].searches[0]["warnings"] == []


def test_renamed_command_can_be_declared_usable():
    file = lock_file("rename-command CONFIG secret", **SENTINELS)
    assert '{ "rename-command CONFIG": "CONFIG" }' in warnings(file)[0]
    file["servers"]["n1"]["config"] = ["redis.conf", {"rename-command CONFIG": "CONFIG"}]
    assert warnings(file) == []


def test_row_that_a_gap_takes_away_is_worse_than_the_baseline():
    write("lock.json", lock_file(DURABLE))
    holdfast("test lock.json --update")
    write("redis.conf", DURABLE + "aof-load-truncated no")
    assert "worse than the baseline in power loss" in holdfast("test lock.json", status=1).text.lower()
    holdfast("test lock.json --update")
    assert json.loads(read("lock.baseline.json"))["rows"]["power loss"] == "not tested"


@pytest.mark.parametrize("config, keys", [
    ("hz 100\nshutdown-on-sigterm nosave now\nlua-time-limit 100\ntimeout 300\nnotify-keyspace-events Ex", SENTINELS),
    ("aof-load-truncated no\nreplica-ignore-maxmemory no\ncluster-allow-reads-when-down yes", SENTINELS),
    ("repl-diskless-load swapdb\nrename-command CONFIG x\ntls-port 0\ntls-cert-file a.crt", {}),
    ("user default off\nuser app on >pw ~* &* +@all\nuser exporter on >pw +info +ping\n"
     "loadmodule /lib/redisbloom.so\nsearch-timeout 1", {}),
])
def test_setting_that_cannot_matter_here_is_silent(config, keys):
    assert warnings(lock_file(config, **keys)) == []


@pytest.mark.parametrize("recipe", sorted((ROOT / "scenarios/examples/recipes").glob("*.conf")), ids=lambda file: file.name)
def test_configuration_of_a_recipe_is_silent(recipe):
    assert warnings(lock_file(read(recipe), REPLICA)) == []


@pytest.mark.parametrize("recipe", sorted((ROOT / "scenarios/examples/recipes").glob("*.json")), ids=lambda file: file.name)
def test_recipe_names_its_version(recipe):
    assert "version" in next(iter(read_json(recipe)["servers"].values()))


@pytest.mark.drivers
@pytest.mark.parametrize("disconnects", [True, False])
def test_managed_recipe_blocks_for_ever_only_if_connections_stay(disconnects):
    recipes = ROOT / "scenarios/examples/recipes"
    write("managed.conf", read(recipes / "managed.conf"))
    options = [] if disconnects else ["--set=servers.primary.disconnects_when_demoted=false"]
    row = measure(read_json(recipes / "managed-endpoint.json"), "failover", *options)
    assert row["tested"] and (row["blocked"] is not None) == disconnects


# -- Nothing is left undecided

@pytest.mark.parametrize("version, nearest", [("6.0", "Redis 6.2"), ("valkey-7.2", "Redis 7.2")])
def test_release_of_a_managed_service_is_tested_with_a_note(version, nearest):
    row = measure(lock_file(more=REPLICA, version=version), "failover")
    assert row["tested"] and f"is simulated as {nearest}" in row["result"].text


def test_only_releases_that_were_compared_are_free_of_gaps():
    def has_gap(version):
        return any("does not know" in one for one in warnings(lock_file(version=version)))
    accepted = [f"{major}.{minor}" for major in range(6, 10) for minor in range(14)]
    accepted += ["valkey-7.2"]
    accepted += [f"valkey-{major}{minor}" for major in (8, 9) for minor in ("", ".0", ".1", ".2", ".3")]
    assert " ".join(one for one in accepted if not has_gap(one)) == (
        "6.0 6.2 7.0 7.2 7.4 8.0 8.2 8.4 8.6 8.8 8.10 8.12 "
        "valkey-7.2 valkey-8 valkey-8.0 valkey-8.1 valkey-9 valkey-9.0 valkey-9.1 valkey-9.2")


@pytest.mark.parametrize("version, is_known", [("7.2", False), ("7.4", True), ("8.0", True)])
def test_hash_fields_have_a_ttl_from_redis_7_4(version, is_known):
    take = ("redis.pcall('HPEXPIRE', KEYS[1] .. ':h', 1, 'FIELDS', 1, 'f') "
            "return redis.call('SET', KEYS[1], ARGV[1], 'NX', 'PX', 999)")
    protocol = {"holdfast-protocol": 1, "name": "falls-back", "claim": "none", "release": [{"send": ["DEL", "$key"]}],
                "acquire": [{"script": take, "args": ["$token"], "expect": "OK"}]}
    file = {"servers": {"n1": {"version": version}}, "lock": {"protocol": protocol, "ttl": "999ms"}}
    write("scenario.json", file | {"clients": {"A": [{"acquire": "job"}, {"release": "job"}]}, "seeds": 1})
    assert ("the simulated server rejected" in holdfast("run scenario.json").text) != is_known


def test_application_fails_for_a_gap_in_all_runs():
    client = {"command": ["sh", "-c", "redis-cli SET job 1 NX PX 1000 && echo job 1"]}
    write("redis.conf", "aclfile users.acl")
    file = {"servers": {"n1": {"config": "redis.conf"}}, "until": "3s", "clients": {"A": client}, "app": {"job": "job (.*)"}}
    write("app.json", file)
    assert "nothing was tested, because aclfile" in holdfast("test app.json --faults crash", status=1).text


def test_each_simulated_version_is_a_known_release():
    names = re.search(r"kVersionNames\{(.*?)\}", read(ROOT / "scenarios/src/model/enum_names.h"), re.DOTALL)[1]
    for version in json.loads(f"[{names}]"):
        assert warnings(lock_file(version=version, persistence="aof_everysec", **CLUSTER)) == []


def test_each_parameter_of_the_simulated_server_is_decided():
    source = read(ROOT / "sim/redis/server/configuration_table.cc")
    defaults = re.findall(r'\{"([\w-]+)", Kind::\w+,\s+(".*?")', source)
    assert len(defaults) == source.count('", Kind::')
    assert warnings(lock_file("".join(f"{name} {value}\n" for name, value in defaults), **SENTINELS)) == []


@pytest.mark.live
def test_each_directive_and_the_release_of_the_real_server_are_decided():
    """HOLDFAST_TEST_SERVER selects another server."""
    with real_server() as server:
        info = server.info("server")
        output = subprocess.check_output(["redis-cli", "-p", str(info["tcp_port"]), "CONFIG", "GET", "*"], text=True)
    version = f"valkey-{info['valkey_version']}" if "valkey_version" in info else info["redis_version"]
    assert warnings(lock_file(output, version=version, **SENTINELS)) == []


# -- Warnings

def test_warnings_are_in_every_report():
    file = lock_file("maxmemory-policy allkeys-lru\ntls-port 6380") | {"lock": {"ttl": "2s", "fencing": True},
                                                                       "guarded": {"data": {}}}
    result = measure(file, "no fault", status=0)["result"]
    reports = [read(Path("reports-out/test") / name) for name in ("index.html", "report.md", "junit.xml", "findings.json")]
    for text in [result.text, *reports]:
        assert all(words in text for words in ("assumes that the server evicts", "6380 is not simulated", "ignores the lock"))
