"""A driver of one's own gets the servers through variables, and its TTL and watchdog are measured."""

import pytest
from harness.program import holdfast, read, read_json, run_scenario, write

pytestmark = pytest.mark.fixes(False)

PROJECT = """
import contextlib, os, random, threading, time
import redis

client = redis.Redis.from_url(os.environ["REDIS_URL"], socket_timeout=0.5)
TTL, RENEWS, KEY_TTL = 3, False, None

@contextlib.contextmanager
def job_lock(name):
    with client.lock(name, timeout=TTL, blocking_timeout=1, sleep=0.25, thread_local=False) as lock:
        done = threading.Event()
        def renew():
            while RENEWS and not done.wait(TTL / 3):
                with contextlib.suppress(redis.RedisError):
                    lock.reacquire()
        threading.Thread(target=renew, daemon=True).start()
        try:
            yield
        finally:
            done.set()
"""
DRIVER = "from locks import job_lock\n\ndef hold(key):\n    return job_lock(key)\n"
# The value has the deadline. The key's TTL, if it has one, only cleans up.
DEADLINE_IN_VALUE = """
TAKE = '''if tonumber(redis.call('GET', KEYS[1]) or 0) > tonumber(ARGV[1]) then return 0 end
redis.call('SET', KEYS[1], ARGV[1] + ARGV[2], unpack(ARGV, 3)) return 1'''

@contextlib.contextmanager
def job_lock(name):
    yield bool(client.eval(TAKE, 1, name, round(time.time() * 1000), TTL * 1000, *(["EX", KEY_TTL] if KEY_TTL else [])))
"""
NO_FAULT = "test --jobs=1 --row", "no fault"


def project(settings="", work="1s", **lock):
    write("locks.py", f"{PROJECT}\n{settings}\n")
    write("driver.py", DRIVER)
    write("lock.json", {"servers": {"n1": {}}, "lock": {"driver": "driver.py", **lock}, "work": work})


@pytest.mark.parametrize("settings, measured", [
    ("TTL = 0.75", "a TTL of 750 ms, and no watchdog"),
    pytest.param("TTL, RENEWS = 45, True", "a TTL of 45 s, and a watchdog", marks=pytest.mark.long),
])
def test_settings_are_measured(settings, measured):
    project(settings, work="100ms")
    assert f"Measured: {measured}." in holdfast(*NO_FAULT).text


@pytest.mark.parametrize("settings, status", [("TTL = 1.5", 1), ("TTL, RENEWS = 1.5, True", 0)])
def test_job_must_fit_into_the_projects_lease(settings, status):
    project(settings, work="2s")
    assert ("the job fails without any fault" in holdfast(*NO_FAULT, status=status).text) == bool(status)


@pytest.mark.long
def test_watchdog_that_renews_nothing_excuses_no_long_job():
    project("RENEWS = True\nredis.lock.Lock.reacquire = lambda lock: client.pexpire('other', 3000)", work="4s")
    text = holdfast(*NO_FAULT, status=1).text
    assert "and no watchdog" in text and "the job fails without any fault" in text


@pytest.mark.parametrize("settings, declared, refuted", [
    pytest.param("TTL = 2", {"ttl": "3s"}, '"ttl" is 3 s, but the lock has a TTL of 2 s', marks=pytest.mark.long),
    ("TTL = 5", {"ttl": "3s"}, '"ttl" is 3 s, but the lock has a TTL of 5 s'),
    ("RENEWS = True", {"watchdog": False}, '"watchdog" is false, but the lock renews its key'),
])
def test_declared_setting_that_the_lock_refutes_fails(settings, declared, refuted):
    project(settings, **declared)
    assert f"failed: lock.json: {refuted}" in holdfast(*NO_FAULT, status=1).text
    assert "but the lock" in read("reports-out/test/junit.xml")


def test_lock_may_add_a_little_slack():
    project("TTL = 4", ttl="3s", watchdog=False)
    assert "Measured" not in holdfast(*NO_FAULT).text


@pytest.mark.parametrize("settings", [DEADLINE_IN_VALUE, DEADLINE_IN_VALUE + "KEY_TTL = 60",
                                      "job_lock = lambda name: client.lock(name, timeout=random.uniform(3, 6))"],
                         ids=["no ttl", "longer ttl", "random ttl"])
def test_ttl_that_is_not_the_lease_is_asked_for(settings):
    project(settings)
    assert 'has no TTL that Holdfast could measure; set "ttl"' in holdfast(*NO_FAULT, status=2).text


@pytest.mark.long
def test_key_that_outlasts_the_lease_does_not_refute_it():
    project(DEADLINE_IN_VALUE + "KEY_TTL = 60", ttl="3s", left_to_expire=True)
    assert "but the lock" not in holdfast(*NO_FAULT).text


@pytest.mark.long
def test_driver_that_passes_the_ttl_on_keeps_the_default():
    project()
    write("driver.py", "from holdfast_driver import Lease\nfrom locks import client\n\ndef connect(config):\n"
                       "    def acquire(request):\n        lock = client.lock(request.key, timeout=request.ttl / 1000)\n"
                       "        return lock.acquire() and Lease(release=lock.release)\n    return acquire\n")
    assert '"ttl" is 30 s, but the lock has a TTL of 30 ms' in holdfast(*NO_FAULT, status=1).text


RENEW = """RENEWS, renewals = True, iter(range(5))
reacquire = redis.lock.Lock.reacquire
redis.lock.Lock.reacquire = lambda lock: """


def test_watchdog_with_a_limit_is_neither_assumed_nor_refuted():
    for declared in {}, {"watchdog": False}:
        project(RENEW + "next(renewals, None) is None or reacquire(lock)", **declared)
        assert "Measured: a TTL of 3 s." in holdfast(*NO_FAULT).text


@pytest.mark.long
def test_renewals_with_another_ttl_leave_it_to_the_user():
    project(RENEW + "lock.extend(9, replace_ttl=True)")
    assert 'set "ttl"' in holdfast(*NO_FAULT, status=2).text
    project(RENEW + "lock.extend(9, replace_ttl=True)", ttl="9s")
    assert "but the lock" not in holdfast(*NO_FAULT).text


@pytest.mark.long
def test_driver_that_passes_the_ttl_into_a_value_keeps_the_default():
    project(DEADLINE_IN_VALUE, left_to_expire=True)
    write("driver.py", "import locks\nfrom holdfast_driver import Lease\n\ndef connect(config):\n"
                       "    def acquire(request):\n        locks.TTL = request.ttl\n"
                       "        with locks.job_lock(request.key) as has:\n"
                       "            return has and Lease(release=lambda: None)\n    return acquire\n")
    assert "TTL 30 s" in holdfast(*NO_FAULT).text


def test_requirement_needs_a_job_that_cannot_shrink_with_the_lease():
    project()
    write("lock.json", {"servers": {"n1": {}}, "lock": {"driver": "driver.py"}, "survives": {"pause": "100ms"}})
    assert '"survives" needs the length of your longest job' in holdfast("test", status=2).text


@pytest.mark.long
def test_change_to_the_projects_constant_is_named_and_judged():
    project()
    holdfast("test --update")
    assert read_json("lock.baseline.json")["settings"]["lock.ttl"] == "3s"

    project("# A comment does no harm.")
    assert "Changed since the baseline: checksum of locks.py" in holdfast("test --row pause").text
    project("TTL = 2")
    text = holdfast("test --row pause", status=1).text
    assert 'Changed since the baseline: lock.ttl: "3s" -> "2s"' in text and "WORSE: pause" in text
    project("RENEWS = True")
    assert "lock.watchdog: not set -> true" in holdfast(*NO_FAULT).text


LONG_JOB = {"lock_file": "lock.json", "seeds": 1, "expect": "two holders",
            "clients": {"A": [{"acquire": "job"}, {"work": "1.5ttl"}, {"release": "job"}],
                        "B": [{"sleep": "1.1ttl"}, {"acquire": "job"}, {"release": "job"}]}}


def test_scenario_gets_the_measured_ttl():
    project("TTL = 1")
    assert "At 1.1" in run_scenario(LONG_JOB, "--allow-exec", "--explain").text


def test_project_may_give_up_before_a_wait_that_it_was_never_told():
    project("TTL, RENEWS = 1, True")
    clients = {"A": [{"acquire": "job"}, {"work": "3s"}, {"release": "job"}],
               "B": [{"sleep": "100ms"}, {"acquire": "job", "wait": "60s"}]}
    assert not run_scenario({"lock_file": "lock.json", "seeds": 1, "clients": clients}, "--allow-exec").bugs


SENTINEL = {"n1": {"sentinels": ["s1", "s2"]}, "n2": {"replica_of": "n1"}}
FROM_SENTINELS = """import redis.sentinel
addresses = [(host, int(port)) for host, port in (one.split(":") for one in os.environ["SENTINELS"].split(","))]
client, TTL = redis.sentinel.Sentinel(addresses).master_for("n1"), 1"""


@pytest.mark.live
@pytest.mark.parametrize("servers, settings", [({"n1": {}}, "TTL = 1"), (SENTINEL, FROM_SENTINELS)], ids=["url", "sentinel"])
def test_project_finds_the_servers_in_both_worlds(servers, settings, monkeypatch):
    monkeypatch.setenv("REDIS_URL", "redis://the-shells-server.invalid")
    monkeypatch.setenv("HOLDFAST_PASS_ENV", "REDIS_URL")
    project(settings)
    env = {"SENTINELS": "{s1.host}:{s1.port},{s2.host}:{s2.port}"} if servers is SENTINEL else {}
    write("lock.json", {"servers": servers, "lock": {"driver": "driver.py", "env": env}})
    result = run_scenario(LONG_JOB, "--allow-exec", "--world=both")
    assert [one["world"] for one in result.scenarios] == ["sim", "live"]


def test_project_with_a_fixed_port_does_not_run_live():
    project("client = redis.Redis(os.environ['REDIS_HOST'], 6379)")
    text = run_scenario(LONG_JOB | {"worlds": ["sim", "live"]}, "--allow-exec", "--world=both", status=2).text
    assert "connects to a fixed host or port" in text


@pytest.mark.parametrize("lock, error", [
    ({"env": {"URL": "redis://{n2.host}"}}, 'URL names "n2", for which clients have no address; use one of: n1'),
    ({"env": {"redis.url": "x"}}, 'a driver cannot get "redis.url"'),
    ({"env": {"HOLDFAST_TRUSTED": "1"}}, 'a driver cannot get "HOLDFAST_TRUSTED"'),
    ({"env": {"PYTHONPATH": "."}, "driver": "redis-py"}, "applies only to a driver of your own"),
])
def test_bad_variable_is_an_error(lock, error):
    project(**lock)
    assert error in holdfast("test", status=2).text
