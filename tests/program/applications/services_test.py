"""Services beside an application, including real Redis: their data, ports and faults."""

import re
import shutil
from pathlib import Path

import pytest
from harness.applications import COUNTS_MATCH, fingerprint, run_app, shell
from harness.program import assert_golden, write

pytestmark = pytest.mark.applications


def ask(script, **services):
    client = shell(f"{script}; echo job", start="1s", env={"EMPTY": ""})
    return run_app(0, {"A": client}, {"job": "^(job)"}, services=services, until="2s")


def server(*options):
    """Returns a service. Debian's redis-tools has the server only under another name."""
    program = Path.cwd() / "redis-server"
    if not program.exists():
        program.symlink_to(shutil.which("redis-check-rdb"))
    return {"command": [str(program), "--dir", "$DATA", "--protected-mode", "no", *options]}


def test_replica_has_its_own_address():
    result = ask("redis-cli -h master info replication", master=server(),
                 replica=server("--replicaof", "master", "6379"))
    assert "slave0:ip=198.18.0.4," in result.text


def test_folder_and_memory_use_are_the_same_in_every_run():
    fingerprints = set()
    for _ in range(2):
        ask("redis-cli -h store config get dir; redis-cli -h store info everything", store=server())
        fingerprints.add(fingerprint())
    assert len(fingerprints) == 1


def test_cluster_bus_has_its_own_port():
    node = server("--cluster-enabled", "yes")
    script = "redis-cli -h one cluster meet 198.18.0.4 6379; sleep 0.8; redis-cli -h two cluster info"
    assert "cluster_known_nodes:2" in ask(script, one=node, two=node).text


def test_time_of_day_is_simulated():
    result = ask("sleep 0.25; echo $(date +%s) $(redis-cli -h store time)", store=server())
    assert re.search(r"A: (\d{10}) \1 2[56]\d{4} ", result.text)


def test_check_must_not_read_the_unused_simulated_server():
    result = run_app(2, {"A": shell("redis-cli -h store incr n; echo job")},
                     {"job": "job", "check": COUNTS_MATCH}, services={"store": server()})
    assert_golden("check_reads_unused_server", result.output)


def test_variable_may_be_empty():
    assert "is:set" in ask("echo is:${EMPTY+set}", store=server()).text


def test_file_names_the_ports_that_the_program_expects():
    client = {"A": shell("echo job $(psql -XAt -h localhost -p 5433 -c 'select 7') $(redis-cli -p 6380 GET n) | grep '7 8'")}
    app = {"job": "(job) 7 8", "setup": ["redis-cli", "-p", "6380", "SET", "n", "8"]}
    servers = {"n1": {"port": 6380}}
    assert '"port": 5433' in run_app(3, client, app, servers=servers, services={"db": {"postgresql": True}}).text
    database = {"postgresql": True, "port": 5433, "setup": ["psql", "-h", "localhost", "-p", "5433", "-c", "select 1"]}
    run_app(0, client, app, servers=servers, services={"db": database})
    assert "the port 6380 is taken" in run_app(2, client, app, servers=servers,
                                               services={"db": {**database, "port": 6380}}).text


def test_service_has_its_data_and_outlives_a_restart():
    Path("data").mkdir()
    write("data/word", "true")
    server = {"command": ["python3", "-m", "http.server", "-d", "$DATA"], "data": "data", "ready": "Serving",
              "user": "nobody", "env": {"PYTHONNOUSERSITE": "1"}}
    Path.cwd().chmod(0o755)
    fetch = ["bash", "-c", r"exec 3<>/dev/tcp/files/80; printf 'GET /word HTTP/1.0\r\n\r\n' >&3; cat <&3"]
    run_app(0, {"A": shell("echo job")}, {"job": "job", "check": fetch}, services={"files": server},
            faults=[{"crash": "files", "at": "1s", "restart_after": "1s"}])


def test_faults_between_services_meet_the_connections_of_either():
    # Debian's redis-check-rdb is the server under another name.
    server = "exec bash -c 'exec -a redis-server redis-check-rdb --protected-mode no --loglevel warning'"
    services = {"store": shell(server), "writer": shell(f"(sleep 1; redis-cli -h store SET k 1) & {server}")}
    for stored, fault in [(0, {"partition": [["store"], ["writer"]]}),
                          (0, {"delay": ["store", "writer"], "by": "1m", "direction": "to_client"}),
                          (1, {"delay": ["store", "writer"], "by": "1200ms", "direction": "to_server"})]:
        check = ["sh", "-c", f"test $(redis-cli -h store EXISTS k) = {stored} && echo true || echo false"]
        run_app(0, {"A": shell("echo job")}, {"job": "job", "check": check}, services=services,
                faults=[{**fault, "at": "0s"}])


def test_each_run_gets_the_data_as_it_was():
    Path("data/sub").mkdir(parents=True)
    for name in "a", "b", "c", "sub/d":
        (Path("data") / name).write_text(name[-1])
    damage = 'cd $DATA; [ "$(cat ? sub/*)" = abcd ] || exit 1; mv a b; printf x >c; echo >e x; rm -r sub; touch sub; '
    serve = "exec bash -c 'exec -a redis-server redis-check-rdb'"
    run_app(0, {"A": shell("echo job")}, {"job": "(job)"}, services={"s": shell(damage + serve, data="data")},
            seeds=4, until="100ms")
