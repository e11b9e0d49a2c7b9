"""A server's "config": what is read from it, what it changes, and its mistakes."""

import os
import random
import subprocess
from pathlib import Path

import pytest
from harness.locks import run, turn
from harness.program import LOCKS, holdfast, read, read_json, run_scenario, write
from harness.servers import real_server

SENTINEL = "sentinel monitor mymaster 10.0.0.1 6379 2\n"
LOCK = {"ttl": "2s", "watchdog": False}
REPLICA = {"n2": {"replica_of": "n1"}}


def lock_file(config="redis.conf", more={}, **keys):
    return {"servers": {"n1": {"config": config, **keys}, **more}, "lock": LOCK, "work": "100ms"}


def directives(file=None, *options):
    """Returns the configuration of n1, as a saved run has it."""
    write("lock.json", file or lock_file())
    holdfast("test lock.json --row", "no fault", *options)
    return read_json(min(Path("reports-out/test/lock.evidence").iterdir()))["servers"]["n1"]["config"]


def error(text, file=None, *options):
    write("redis.conf", text)
    return run_scenario(file or lock_file(), "--seeds=1", *options, status=2).text


def test_omitted_directives_have_the_defaults_of_redis():
    write("redis.conf", "port 6379\n")
    assert directives() == {"appendfsync": "everysec", "appendonly": "no", "maxmemory": "0", "maxmemory-policy": "noeviction",
                            "min-replicas-to-write": "0", "save": "3600 1 300 100 60 10000"}


def test_later_items_and_the_set_option_replace_earlier_directives():
    write("redis.conf", "appendonly yes\nappendfsync no\nmaxmemory 1kb\n")
    found = directives(lock_file(["redis.conf", {"appendfsync": "always"}]), "--set=servers.n1.config.maxmemory=2mb")
    assert (found["appendonly"], found["appendfsync"], found["maxmemory"]) == ("yes", "always", "2097152")


def test_later_value_replaces_a_placeholder():
    write("redis.conf", "maxmemory $LIMIT\nappendfsync {{ fsync }}\n")
    found = directives(lock_file(["redis.conf", {"appendfsync": "no"}]), "--set=servers.n1.config.maxmemory=1kb")
    assert (found["appendfsync"], found["maxmemory"]) == ("no", "1024")


def test_include_starts_at_the_including_file():
    write("deploy/redis.conf", "appendfsync no\ninclude parts/*.conf\n")
    write("deploy/parts/1.conf", "appendfsync everysec\n")
    write("deploy/parts/2.conf", "appendfsync always\n")
    assert directives(lock_file("deploy/redis.conf"))["appendfsync"] == "always"


def test_size_may_have_leading_zeros():
    write("redis.conf", "maxmemory 0512mb\n")
    assert directives()["maxmemory"] == str(512 << 20)


@pytest.mark.parametrize("text, points", [("include a.conf\ninclude b.conf", "900 1 300 1 60 5"), ("include [ab].conf", "900 1 300 1 60 5"),
                                          ("include a.conf\nsave 30 2\ninclude b.conf", "30 2 300 1 60 5"), ("include b.conf\nsave 30 2", "30 2")])
def test_save_points_of_included_files_add_up(text, points):
    write("a.conf", "save 900 1\n")
    write("b.conf", "save 300 1\nsave 60 5\n")
    write("redis.conf", text)
    assert directives()["save"] == points


def test_sentinel_file_gives_only_the_settings_of_its_master():
    write("sentinel.conf", "port 26379\nmaxclients 5\nsentinel announce-ip n1\nsentinel monitor other h 1 1\nSENTINEL monitor n1 h 1 3\n"
                           "sentinel down-after-milliseconds other 1\nsentinel down-after-milliseconds n1 5000\n")
    assert directives(lock_file("sentinel.conf", REPLICA, sentinels=3, persistence="aof_always")) == {
        "quorum": "3", "down-after-milliseconds": "5000", "failover-timeout": "180000", "parallel-syncs": "1"}


@pytest.mark.parametrize("text, keys, message", [
    ("\nappendfsync sometimes", {}, 'redis.conf:2:1: appendfsync is "sometimes": argument(s) must be one of'),
    ("appendonly yes # durable", {}, "redis.conf:1:1: appendonly takes one argument"),
    ("port 1\nappendfsyc always", {}, "redis.conf:2:1: Redis has no directive appendfsyc; write appendfsync"),
    ("port 1\n{% if durable %}", {}, "redis.conf:2:1: this line is no directive of Redis; if the file is a template"),
    ("port 1\n<<<<<<< HEAD\n", {}, "redis.conf:2:1: this file has an unresolved merge conflict"),
    ("include redis.conf", {}, "remove a cycle of includes"),
    ("include /missing/a.conf", {}, 'cannot read "/missing/a.conf"'),
    ("port 1\nmin_replicas_to_write 1", {}, "Redis has no directive min_replicas_to_write; write min-replicas-to-write"),
    ("port 1\nmin_slaves_max_lag 1", {}, "write min-replicas-max-lag"),
    pytest.param("port 1\n" + "".join(f"x{i} 1\n" for i in range(400)), {}, "more than 300 directives are unknown", id="unknown"),
    ("appendonly\nyes\n", {}, "nor the whole output of CONFIG GET"),
    ("appendonly yes", {"persistence": "aof_always"}, '"persistence" contradicts appendfsync everysec (Redis\'s default)'),
    ("\nappendonly no", {"persistence": "aof_always"}, '"persistence" contradicts appendonly no (redis.conf:2)'),
    ("min-slaves-to-write 1", {"min_replicas_to_write": 2}, "contradicts min-replicas-to-write 1 (redis.conf:1)"),
    ("cluster-enabled yes", {}, 'add "cluster": {}'),
    (SENTINEL, {}, 'add their number, as in "sentinels": 3'),
    (SENTINEL, {"sentinels": 1}, '"sentinels" are too few for quorum 2'),
    (SENTINEL, {"sentinels": 3, "down_after": "1s"}, '"down_after" contradicts down-after-milliseconds 30000'),
    (SENTINEL + "sentinel monitor other h 1 1", {"sentinels": 3}, "rename the server n1 to one of them"),
])
def test_mistake_is_named(text, keys, message):
    assert message in error(text, lock_file(**keys))


def test_cluster_has_one_node_timeout():
    cluster = lock_file(more={"n2": {"config": {"cluster-node-timeout": 2000}}}) | {"cluster": {}}
    assert "Holdfast needs one value for all nodes" in error("cluster-node-timeout 1000", cluster)
    assert '"node_timeout" contradicts cluster-node-timeout 1000' in error(
        "cluster-node-timeout 1000", lock_file() | {"cluster": {"node_timeout": "2s"}})


def test_server_that_never_evicts_rejects_that_fault():
    assert "or use \"flush\"" in error("maxmemory 1mb", lock_file() | {"faults": [{"evict": "n1", "key": "job", "at": "1s"}]})


def test_built_in_lock_cannot_count_replicas_without_wait():
    assert "needs the command WAIT" in error('rename-command wait ""', lock_file(more=REPLICA), "--set=lock.replicas=1")


def test_setting_that_is_not_simulated_is_named_once():
    write("redis.conf", "tls-port 300\nreplica-read-only yes\nloglevel debug\n")
    write("lock.json", lock_file(more={"n2": {"replica_of": "n1", "config": "redis.conf"}}))
    (warning,) = holdfast("test --row", "no fault").searches[0]["warnings"]
    assert warning.startswith("redis.conf:1:1: warning: tls-port 300 is not simulated")


def test_no_password_reaches_any_output():
    write("redis.conf", "requirepass hunter2a\nmasterauth hunter2b\nuser app on >hunter2c ~* -wait\n"
                        "rename-command CONFIG hunter2d\nloadmodule m.so hunter2e\naclfile /hunter2f\nvault-token hunter2h\n")
    write("sentinel.conf", SENTINEL + "sentinel auth-pass mymaster hunter2g\nsentinel rename-command mymaster CONFIG hunter2d\n")
    cheap = {"lock": {"protocol": "set-nx-px", "ttl": "1s"}}
    write("lock.json", lock_file(["redis.conf", "sentinel.conf"], sentinels=3) | cheap)
    output = holdfast("test --update", status=1).output

    # A baseline needs rows that are tested.
    ruled_out = dict.fromkeys(["user", "loadmodule", "aclfile", "vault-token"], "")
    write("lock.json", lock_file(["redis.conf", "sentinel.conf", ruled_out], sentinels=3) | cheap)
    output += holdfast("test --update --out other").output
    files = [file for file in Path().rglob("*") if file.is_file() and file.suffix != ".conf"]
    assert Path("lock.baseline.json") in files and "warning: user ***" in output
    assert not any(b"hunter2" in text for text in [output.encode(), *(file.read_bytes() for file in files)])


@pytest.mark.parametrize("config", [{"user": "app on >hunter2"}, {"rename-command CONFIG": "hunter2"}, {"requirepass": "hunter2"}])
def test_secret_in_the_scenario_itself_is_rejected(config):
    text = error("", lock_file(config))
    assert "may be a secret" in text and "hunter2" not in text


@pytest.mark.parametrize("secret", ["hunter2", "key hunter2", '"hunter2', '{"hunter2" 1}', "requirepass 'hunter2", "a=hunter2"])
def test_file_that_is_no_configuration_is_not_quoted(secret):
    assert "hunter2" not in error(secret)


@pytest.mark.parametrize("config", ["../outside.conf", "redis.conf", "link.conf"])
def test_untrusted_scenario_reads_nothing_outside_its_folder(config):
    write("../outside.conf", "appendonly yes")
    os.symlink("../outside.conf", "link.conf")
    assert "is outside the scenario's folder" in error("include ../outside.conf", lock_file(config))
    run_scenario(lock_file(config), "--seeds=1", "--allow-exec")


@pytest.mark.parametrize("world", ["sim", pytest.param("live", marks=pytest.mark.live)])
def test_clients_lack_a_disabled_command(world):
    write("lock.py", read(LOCKS / "reused_token.py").replace("    value = ", """    try:
        client.execute_command("Wait", 0, 1)
    except redis.ResponseError as error:
        sys.exit(repr(error))
    value = """).replace("import time", "import sys, time"))
    scenario = {"lock": {"driver": "lock.py", "options": {"value": "{}"}}, "clients": {"A": turn()}}
    options = ["--seeds=1", "--allow-exec", "--explain", "--world", world]
    run_scenario(scenario | {"servers": {"n1": {"config": {"appendonly": "no"}}}}, *options)

    result = run_scenario(scenario | {"servers": {"n1": {"config": {"rename-command WAIT": ""}}}}, *options, status=(1, 3))
    assert "unknown command 'Wait', with args beginning with: '0' '1'" in result.text


def test_replica_priority_decides_whom_sentinel_promotes():
    for favourite in "n2", "n3":
        servers = {name: {"replica_of": "n1", "config": {"replica-priority": 1 if name == favourite else 100}} for name in ("n2", "n3")}
        run({}, status=0, servers={"n1": {"sentinels": 3, "down_after": "1s"}, **servers}, clients={"A": turn("20s")},
            faults=[{"crash": "n1", "at": "12s"}], requires=[f"A acquired after {favourite} promoted"])


# -- Real servers

VALUES = {
    "appendonly": ["yes", "no", "YES"], "appendfsync": ["always", "everysec", "No"],
    "save": ['""', "900 1", "300 10 60 5", '"30 2"'], "maxmemory": ["0", "100mb", "1GB", "500000k", "2g"],
    "maxmemory-policy": ["noeviction", "allkeys-lru", "Volatile-TTL"], "min-slaves-to-write": ["0"],
    "min-replicas-max-lag": ["0", "5"], "min-slaves-max-lag": ["7"], "repl-diskless-sync": ["yes", "no"],
    "repl-diskless-sync-delay": ["0", "3"], "repl-timeout": ["30", "90"], "repl-ping-slave-period": ["5"],
    "repl-backlog-size": ["1mb", "200kb"], "repl-backlog-ttl": ["0", "60"], "slave-priority": ["0", "10"],
    "cluster-node-timeout": ["5000"], "cluster-slave-validity-factor": ["0", "3"], "cluster-require-full-coverage": ["no"],
    "timeout": ["0", "300"], "lua-time-limit": ["5000", "100"], "slave-read-only": ["yes", "no"], "loglevel": ["warning"]}


def generated_lines(draw):
    lines = []
    for name in draw.choices([*VALUES, "save", "save"], k=draw.randint(0, 15)):
        value = draw.choice(VALUES[name])
        quote = "" if name == "save" else draw.choice(["", '"', "'"])
        lines.append(draw.choice(["", "", "  ", "\t", "# "]) + draw.choice([name, name.upper()]) + draw.choice([" ", " \t "])
                     + quote + value + quote + draw.choice(["\n", "\r\n", " \n\n"]))
    return "".join(lines)


def assert_same_values(file, program={}):
    """Compares what Holdfast reads from a file with CONFIG GET. What it leaves out must have its default."""
    ours = directives(lock_file(str(file)))
    with real_server(**program) as server:
        defaults = server.config_get("*")
    with real_server(file, **program) as server:
        real = server.config_get("*")
        outputs = [subprocess.check_output(["redis-cli", "-p", real["port"], *form, "CONFIG", "GET", "*"], text=True)
                   for form in ([], ["-3"], ["--no-raw"], ["--no-raw", "-3"], ["--json"], ["--json", "-2"])]

    # The whole output has each directive that Holdfast reads.
    for output in outputs:
        write("saved.txt", output)
        saved = directives(lock_file("saved.txt"))
        assert saved == {name: real[name] for name in saved}
    assert {name: real[name] for name in ours} == ours
    assert {name for name in saved if real[name] != defaults[name]} <= ours.keys()


@pytest.mark.live
@pytest.mark.parametrize("seed", [1, 2, *(pytest.param(seed, marks=pytest.mark.long) for seed in range(3, 41))])
def test_generated_file_is_read_as_redis_reads_it(seed):
    draw = random.Random(seed)
    write("other.conf", generated_lines(draw))
    includes = [generated_lines(draw) + draw.choice(["", "include other.conf\n"]) for _ in range(2)]
    write("redis.conf", "loglevel notice\n" + "".join(includes) + generated_lines(draw))
    assert_same_values(Path("redis.conf"))


@pytest.mark.live
@pytest.mark.long
@pytest.mark.parametrize("product", ["redis", "valkey"])
def test_packaged_files_are_read_as_their_server_reads_them(product):
    """Unpacks Debian's packages, unless HOLDFAST_TEST_CONFIGS names a folder with the files and the server."""
    folder = Path(os.environ.get("HOLDFAST_TEST_CONFIGS", "."))
    if folder == Path("."):
        if subprocess.run(["apt-get", "download", *(f"{product}-{part}" for part in ("server", "sentinel", "tools"))]).returncode:
            pytest.skip(f"this release of Debian has no {product}")
        for package in Path().glob("*.deb"):
            subprocess.run(["dpkg", "-x", package, "."], check=True)
    program = {"program": min(file for file in folder.rglob(f"{product}-check-rdb") if file.is_file())}
    assert_same_values(min(folder.rglob(f"{product}.conf")), program)
    directives(lock_file(str(min(folder.rglob(f"{product}.conf"))), REPLICA))
    assert read_json("reports-out/test/findings.json")["searches"][0]["warnings"] == []

    write("own-sentinel.conf", min(folder.rglob("*sentinel.conf")).read_text())
    ours = directives(lock_file("own-sentinel.conf", REPLICA, sentinels=3))
    with real_server("own-sentinel.conf", "--sentinel", **program) as sentinel:
        (real,) = sentinel.sentinel_masters().values()
    assert ours == {name: str(real[name]) for name in ours} and len(ours) == 4
