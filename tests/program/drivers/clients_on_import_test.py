"""Projects that create their Redis client, or use it, while they are imported."""

import re

import pytest
from harness.locks import ONE_SERVER, assert_passes, turn
from harness.program import holdfast, write

NODE = pytest.mark.drivers
CLIENTS = {"A": turn(), "B": turn("1s")}
RELEASE = "if redis.call('GET', KEYS[1]) == ARGV[1] then return redis.call('DEL', KEYS[1]) end"
# Each driver gets a variable `client` in place of %s. What it prints shows which imports a run repeats.
DRIVERS = {"py": f"""import os, threading, time, uuid, redis
print("early import")
%s
print("late import")
def hold(key, job):
    if client.set(key, token := uuid.uuid4().hex, nx=True, px=2000):
        try: job()
        finally: client.evalsha(sha, 1, key, token) if "sha" in globals() else client.eval("{RELEASE}", 1, key, token)
""", "mjs": f"""import {{ randomUUID }} from "node:crypto";
import {{ Cluster, Redis }} from "ioredis";
import {{ createClient }} from "redis";
console.log("early import");
%s
console.log("late import");
const send = (...words) => (client.call ? client.call(...words) : client.sendCommand(words));
export async function hold(key, job) {{
  const token = randomUUID();
  if (await send("SET", key, token, "NX", "PX", "2000")) await job().finally(() => send("EVAL", "{RELEASE}", "1", key, token));
}}
"""}
FROM_URL = 'client = redis.from_url(os.environ["REDIS_URL"], socket_timeout=0.25)\n'
PING = FROM_URL + "client.ping()"
WRITE = FROM_URL + 'client.incr("starts")'
NODE_REDIS = "const client = createClient({ url: process.env.REDIS_URL%s }); await client.connect();"
SENTINEL = {"servers": {"n1": {"sentinels": 3}, "n1r": {"replica_of": "n1"}}}
CLUSTER = {"servers": {"n1": {}, "n2": {}, "n3": {}}, "cluster": {}}


def run(language, client, command="run --seeds 1 --trace", **keys):
    write(f"driver.{language}", DRIVERS[language] % client)
    lock = {"driver": f"driver.{language}", "ttl": "2s"}
    if "sentinel" in client:
        lock["env"] = {"SENTINEL_HOST": "{s1.host}", "SENTINEL_PORT": "{s1.port}"}
    write("case.json", {"servers": ONE_SERVER, "lock": lock, "clients": CLIENTS, "requires": ["A released", "B released"]} | keys)
    return holdfast(command, "case.json", "--jobs=1", "--allow-exec")


def case(language, client, repeats, servers={}, marks=pytest.mark.long):
    return pytest.param(language, client, repeats, servers, marks=marks if language == "py" else NODE)


PROJECTS = [
    case("py", FROM_URL, False),
    case("py", PING, False),
    case("py", FROM_URL + f'sha = client.script_load("{RELEASE}")', False, marks=()),
    case("py", FROM_URL + 'client.get("k"), client.eval("return redis.call(\'GET\', KEYS[1])", 1, "k")', False, marks=()),
    case("py", FROM_URL + "client.quit(), client.connection_pool.disconnect(), client.ping()", False, marks=()),
    case("py", WRITE, True, marks=()),
    case("py", FROM_URL + 'client.eval("local run = redis.call; return run(\'TIME\')", 0)', True, marks=()),
    case("py", FROM_URL + "client.time()", True),
    case("py", FROM_URL + "def beat():\n  while client.ping(): time.sleep(0.3)\n"
                          "threading.Thread(target=beat, daemon=True).start()", False),
    case("py", 'client = redis.Sentinel([(os.environ["SENTINEL_HOST"], int(os.environ["SENTINEL_PORT"]))])'
               '.master_for("n1")  # sentinel\nclient.ping()', False, SENTINEL),
    case("py", 'client = redis.RedisCluster.from_url(os.environ["REDIS_URL"])', False, CLUSTER),
    case("mjs", "const client = new Redis(process.env.REDIS_URL); setInterval(() => client.ping(), 300);", False),
    case("mjs", NODE_REDIS % "", False),
    case("mjs", 'const client = new Redis({ name: "n1", '
                "sentinels: [{ host: process.env.SENTINEL_HOST, port: +process.env.SENTINEL_PORT }] });", False, SENTINEL),
    case("mjs", "const client = new Cluster([process.env.REDIS_URL]); await client.ping();", False, CLUSTER),
]


@pytest.mark.parametrize("language, client, repeats, servers", PROJECTS)
def test_run_repeats_the_imports_only_if_they_write_or_ask_for_a_time(language, client, repeats, servers):
    result = run(language, client, **servers)
    assert_passes(result)
    assert "early import" not in result.output
    assert ("late import" in result.output) == repeats


@pytest.mark.live
@pytest.mark.long
@pytest.mark.parametrize("language, client, repeats, servers", PROJECTS)
def test_same_project_runs_on_real_servers(language, client, repeats, servers):
    assert_passes(run(language, client, "run --world live", worlds=["sim", "live"], **servers))


@pytest.mark.parametrize("language, client", [
    ("py", PING), pytest.param("mjs", NODE_REDIS % ", socket: { reconnectStrategy: false }", marks=NODE)])
def test_import_that_fails_in_an_outage_is_repeated_for_the_next_acquire(language, client):
    retries = [{"acquire": "job", "wait": "5s", "on_failure": "retry"}, {"release": "job"}]
    outage = {"partition": ["A", "n1"], "mode": "refuse", "at": "0s", "for": "1s"}
    result = run(language, client, clients={"A": retries, "B": turn("3s")}, faults=[outage])
    assert_passes(result)
    assert re.search("ECONNREFUSED|Connection refused", result.output)


def test_shared_start_has_the_answers_of_its_own_run():
    # B starts again after A has written the key. It must not go on from a start that saw no key.
    source = FROM_URL + 'seen = client.get("job")\nset_key = client.set\n' \
        'client.set = lambda *words, **options: print("saw a key:", seen is not None) or set_key(*words, **options)'
    restart = {"crash": "B", "at": "100ms", "restart_after": "100ms"}
    clients = {"A": [{"acquire": "job"}, {"work": "1s"}, {"release": "job"}],
               "B": [{"sleep": "2s"}, {"acquire": "job"}, {"release": "job"}]}
    assert "saw a key: True" not in run("py", source, clients=clients).output
    assert "B: saw a key: True" in run("py", source, clients=clients, faults=[restart]).text


@pytest.mark.parametrize("fault", [{"delay": ["A", "n1"], "by": "400ms"}, {"partition": ["A", "n1"]}])
def test_fault_during_the_start_meets_the_timeout_of_the_client(fault):
    retries = [{"acquire": "job", "wait": "9s", "on_failure": "retry"}, {"release": "job"}]
    result = run("py", PING, clients={"A": retries, "B": turn("8s")}, faults=[fault | {"at": "0s", "for": "2s"}])
    assert_passes(result)
    assert "TimeoutError" in result.output


def with_deadline(now):
    """Returns code that makes the driver send the end of its TTL, counted from the expression `now`."""
    return f"\nset_key = client.set\nclient.set = lambda *words, nx, px: set_key(*words, nx=nx, pxat=int(({now}) * 1000) + px)"


NOTES_CLOCKS = "\nepoch = time.time() - time.monotonic()"


@pytest.mark.parametrize("source", [
    FROM_URL + NOTES_CLOCKS + with_deadline("epoch + time.monotonic()"),
    PING + NOTES_CLOCKS + with_deadline("epoch + time.monotonic()"),
    NOTES_CLOCKS + "\n" + PING + with_deadline("epoch + time.monotonic()"),
    FROM_URL + 'offset = client.info()["server_time_usec"] / 1e6 - time.time()' + with_deadline("offset + time.time()")])
def test_clocks_that_the_imports_have_compared_stay_in_step(source):
    reports_ttl = "\nsend = client.set\nclient.set = lambda key, *words, **options: " \
        "send(key, *words, **options) and not print('TTL', round(client.pttl(key), -1))"
    restart = {"crash": "B", "at": "100ms", "restart_after": "20s"}
    result = run("py", source + reports_ttl, faults=[restart])
    assert_passes(result)
    assert re.findall(r"(\w): TTL (\d+)", result.text) == [("A", "2000"), ("B", "2000")]


@pytest.mark.parametrize("client", [FROM_URL, PING])
def test_each_process_starts_in_another_millisecond(client):
    reports_start = "\nstarted = int(time.time() * 1000)\nset_key = client.set\n" \
        "client.set = lambda *words, **options: print('started at', started) or set_key(*words, **options)"
    result = run("py", client + reports_start, faults=[{"crash": "A", "at": "3s", "restart_after": "1s"}],
                 clients={"A": [*turn(), {"sleep": "5s"}], "B": turn("1s")})
    assert len(set(re.findall(r"started at (\d+)", result.text))) == 3


@pytest.mark.parametrize("cause, source", [
    # The first lock call asks for the time, which is out of date if the reply is late.
    ("short-ttl", 'client = redis.from_url(os.environ["REDIS_URL"])\nimport functools\n'
     'offset = functools.cache(lambda: client.time()[0] + 1 - time.monotonic())' + with_deadline("offset() + time.monotonic()")),
    # After an error in its start, the client takes the key whoever has it.
    ("two holders", PING + "\ntry: client.get('mode')\nexcept redis.RedisError:\n"
     "  set_key = client.set; client.set = lambda *words, nx, px: set_key(*words, px=px)")])
def test_fault_at_a_read_before_the_first_acquire_shows_a_bug(cause, source):
    write("driver.py", DRIVERS["py"] % source)
    write("case.json", {"servers": ONE_SERVER, "lock": {"driver": "driver.py"}, "work": "500ms"})
    result = holdfast("test case.json --fail-fast --jobs=1", status=1)
    assert re.search(f"BUG: .*{cause}", result.text)


@pytest.mark.long
def test_start_may_take_longer_than_a_step(monkeypatch):
    monkeypatch.setenv("HOLDFAST_DRIVER_TIMEOUT", "2s")
    assert_passes(run("py", PING + '\nsum(range(200_000_000))'))


@pytest.mark.parametrize("client", [FROM_URL, PING])
def test_metric_by_udp_is_dropped(client):
    metrics = 'import socket; metrics = socket.socket(type=socket.SOCK_DGRAM)\n'
    counts = 'set_key = client.set\nclient.set = lambda *words, **options: ' \
        '[metrics.sendto(b"calls:1|c", ("127.0.0.1", 8125)) for _ in range(500)] and set_key(*words, **options)'
    assert_passes(run("py", metrics + client + "\n" + counts, "run --seeds 3"))


@NODE
def test_optional_package_may_be_absent():
    client = "const client = new Redis(process.env.REDIS_URL); %s"
    optional = 'await import("an-absent-package").catch(() => {}); export const later = () => import("another-one");'
    assert_passes(run("mjs", client % optional))


@pytest.mark.long
@pytest.mark.parametrize("client, is_slow", [(FROM_URL, False), (PING, False), (WRITE, True)])
def test_slow_import_is_named_if_it_repeats(client, is_slow):
    result = run("py", client + "\nimport http.server, unittest; sum(range(50_000_000))", "run --seeds 2")
    assert ("runs again for each client" in result.text) == is_slow
