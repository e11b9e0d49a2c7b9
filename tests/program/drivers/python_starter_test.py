"""What users learn about their Python code: the faulty line, its output, exceptions and settings."""

import os
import re
import shutil
import signal
import subprocess
from pathlib import Path

import pytest
from harness.program import LOCKS, holdfast, read, start
from harness.starters import CRASH, PAUSE, Starter

pytestmark = pytest.mark.drivers
HEARTBEAT = """
        done = threading.Event()
        def heartbeat():
            while not done.wait(request.ttl / 3):
                client.pexpire(request.key, round(request.ttl * 1000))
        threading.Thread(target=heartbeat, daemon=True).start()
        return Lease(release=lambda: done.set() or lock.unlock())"""


@pytest.fixture
def starter():
    starter = Starter("python").use_connect_example()
    starter.edit("import time", "import logging, threading, time")
    return starter


def test_starter_is_red_and_green_after_the_remedy():
    starter = Starter("python")
    assert '"ttl"' not in read("mylock.json")
    assert holdfast("test --fail-fast", status=1).bugs == {"deleted-by-non-owner"}
    script = "if redis.call('GET', KEYS[1]) == ARGV[1] then return redis.call('DEL', KEYS[1]) end"
    starter.edit("if client.get(key) == token:\n        client.delete(key)", f'client.eval("{script}", 1, key, token)')
    holdfast("test")


def test_line_is_in_the_terminal_and_on_the_page(starter):
    starter.assert_line("client.delete(")
    page = Path("reports-out/mylock-sim-seed-1.html")
    assert re.search(r'(?s)<mark> +\d+ +return self.client.get.*id="timeline".*class="faulty', page.read_text())


def test_line_of_a_watchdog_that_nobody_declared(starter):
    starter.edit("\n        return Lease(release=lock.unlock)", HEARTBEAT)
    assert "Measured: a watchdog." in starter.check("test --budget 1runs", 1).output
    # The starter's release is broken too.
    result = starter.check("test --faults pause --strict", 1, {"watchdog": True})
    assert re.search(r"line +mylock.py:\d+ in \w+\n +\| client.pexpire", result.output)


def test_error_that_ends_a_thread_is_a_library_crash(starter):
    starter.edit("\n        return Lease(",
                 "\n        threading.Timer(0.05, lambda: lock.renew()).start()\n        return Lease(")
    starter.assert_library_crash("AttributeError", "lock.renew()")


def test_watchdog_that_is_not_seen_is_a_bug(starter):
    assert "not-renewed" in starter.check("test", 1, {"watchdog": True}).bugs


def test_stall_shows_where_the_waiter_is_blocked(starter):
    starter.edit("time.sleep(config.retry)", "threading.Event().wait(request.wait)")
    starter.assert_line("threading.Event()", CRASH, "blocked at")


def test_line_of_a_task(starter):
    starter.edit("import redis\n", "import redis.asyncio as redis\n")
    starter.edit('node["host"], node["port"], socket_timeout=0.25', 'host=node["host"], port=node["port"]')
    for old in ("def try_lock", "def unlock", "def acquire"):
        starter.edit(old, "async " + old)
    for old in ("self.client.", "lock.try_lock("):
        starter.edit(old, "await " + old)
    starter.assert_line("client.delete(")


def test_calls_of_one_caller_share_their_context_and_their_task(starter):
    starter.driver.write_text(read(LOCKS / "token_in_context.py"))
    clients = {"A": [{"acquire": "job"}, {"work": "300ms"}, {"check_held": "job"}, {"release": "job"}],
               "B": {"process": "A", "steps": [{"sleep": "100ms"}, {"acquire": "job", "wait": "500ms"}, {"release": "job"}]}}
    starter.check("run --seeds 1", 0, clients=clients, requires=["A released", "B acquired"])


def test_no_run_repeats_the_clients_lazy_set_up(starter):
    starter.edit("import redis\n",
                 "import redis, sys\nsys.addaudithook(lambda event, _: event == 'open' and print('opens'))\n")
    assert "opens" not in starter.check("run --seeds 1 --trace", 0, clients=CRASH["clients"]).output


def test_warm_up_does_not_call_a_patch_of_the_client(starter):
    starter.edit("import redis\n", "import redis\ncalls, plain_set = [], redis.Redis.set\n" +
                 "redis.Redis.set = lambda *a, **k: calls.append(print('calls so far:', len(calls))) or plain_set(*a, **k)\n")
    assert "A: calls so far: 0" in starter.check("run --seeds 1 --trace", 0, clients=CRASH["clients"]).output


def test_search_stops_at_the_first_bug_with_any_number_of_jobs(starter):
    texts = []
    for jobs in (1, 3):
        shutil.rmtree("mylock.findings", ignore_errors=True)
        texts.append(starter.check(f"test --fail-fast --jobs {jobs}", 1).output)
    first, second = (re.sub(r"(?m)^run \d+ of .*\n|^(shrinking|explaining|replaying|Starting|\S+ took) .*\n", "",
                            text) for text in texts)
    assert first == second
    assert re.search(r"(?s)Stopped at the first failure.*\n  line +mylock.py:\d+ in unlock", texts[0])


def test_bug_replays_after_ctrl_c(starter):
    starter.check("run --seeds 1", 0)
    with start("test", "--budget=1h") as test:
        text = next(line for line in test.stdout if line.startswith("BUG: "))
        test.send_signal(signal.SIGINT)
        text += test.stdout.read()
        test.wait()
    assert test.returncode == 130
    assert "BUG: deleted-by-non-owner" in text

    (replay,) = re.findall(r"replay +(.*)", text)
    again = subprocess.run(replay.split(), capture_output=True, text=True)
    assert again.returncode == 1
    assert "bug (deleted-by-non-owner)" in again.stdout


def test_output_appears_once_with_its_time(starter):
    starter.edit("        deadline =", '        print("mine: print"); logging.warning("mine: log"); breakpoint()\n'
                                       "        deadline =")
    for command in ("run --seeds 1 --explain", "run --seeds 1 --trace", "run --seeds 1 --trace --explain"):
        result = starter.check(command, 1, **PAUSE)
        assert re.findall(r"(\S+ s .): .*mine: (\w+)",
                          result.output) == [(at, how) for at in ("0.000 s A", "1.500 s B") for how in ("print", "log")]
    assert "B:   request = Request(key='job'" in result.output
    assert re.search('mark printed.*mine: print', read("reports-out/mylock-sim-seed-1.html"))


def test_starter_in_a_subfolder_has_its_files_beside_it():
    starter = Starter("python", "tests/locks/job")
    assert sorted(os.listdir(starter.driver.parent)) == ["holdfast_driver.pyi", "job.json", "job.py"]
    assert '"driver": "job.py"' in starter.driver.with_suffix(".json").read_text()


@pytest.mark.parametrize("name, error",
                         [("redis", "would hide"), ("a/uuid", "would hide"), ("a/../../b", "below"), ("/a", "below")])
def test_starter_neither_hides_a_module_nor_leaves_the_folder(name, error):
    assert error in holdfast("new", name, "--driver", "python", status=2).output


def test_each_caller_keeps_one_lock_object_for_a_key(starter):
    starter.edit("= client, key", "= client, key; print('new object')")
    turn = [{"acquire": "job"}, {"release": "job"}]
    clients = {"A": 2 * turn, "B": {"process": "A", "steps": 2 * turn}}
    assert starter.check("run --seeds 1 --trace", 0, clients=clients).output.count("new object") == 2


def test_lock_file_alone_declares_a_watchdog_in_a_live_run(starter):
    starter.check("run --world live", 0, {"watchdog": True}, worlds=["live"], clients={"A": PAUSE["clients"]["A"]})


def test_hidden_variable_names_the_fix(starter):
    starter.edit("    node =", '    import os; os.environ["APP_ENV"]\n    node =')
    os.environ.update(APP_ENV="test")
    assert "HOLDFAST_PASS_ENV=APP_ENV" in starter.check("test", 3).output
    os.environ["HOLDFAST_PASS_ENV"] = "APP_ENV"
    starter.check("run --seeds 1", 0, clients=CRASH["clients"])


def test_wrong_result_of_acquire_has_no_traceback(starter):
    starter.edit("Lease(release=lock.unlock)", '"token"')
    assert re.search(r"must return a Lease or None, not 'token'\n\Z", starter.check("test", 3).output)


def test_weakness_in_a_wrapper_for_scripts_shows_its_caller(starter):
    starter.edit("self.client.delete(self.key) == 1", """self._evaluate("return redis.call('DEL', KEYS[1])")
    def _evaluate(self, script):
        return self.client.eval(script, 1, self.key)""")
    assert re.search(r"stack +mylock.py:28 in _evaluate, from mylock.py:26", starter.assert_line("client.eval(script").output)


def test_typo_is_an_error_in_the_set_up(starter):
    starter.edit("lock.unlock", "lambda: lock.unlock(request.name)")
    assert re.search(r'mylock.py", line \d+, in <lambda>\n.*request.name', starter.check("test", 3).output)


def test_exception_of_the_lock_fails_its_call_with_a_traceback(starter):
    starter.edit("get(self.key) == self.token", "get(self.key).decode() == self.token.decode()")
    clients = {"A": [{"acquire": "job"}, {"work": "2s"}, {"release": "job"}]}
    result = starter.check("run --seeds 1 --trace", 0, clients=clients)
    assert re.search(r'(?s)A: Traceback.*in unlock.*A: AttributeError', result.output)


@pytest.mark.parametrize("old, new, error", [
    ("self.client.delete(self.key)", "self.client.hdel(self.key, 'owner')", "WRONGTYPE"),
    ("release=lock.unlock", "release=lambda: client.hdel(request.key, 'owner')", "WRONGTYPE"),
    ("px=round(ttl * 1000))", "px=round(ttl * 1000)) and 1 / 0", "ZeroDivisionError")])
def test_call_that_always_throws_after_a_reply_is_a_bug(starter, old, new, error):
    starter.edit(old, new)
    starter.assert_call_throws(error, new)


@pytest.mark.parametrize("old, new", [
    ("self.client.get(self.key)", "{}[self.key]"),
    ("release=lock.unlock", "release=client.lock(request.key).release"),  # A library throws before any command.
    ("try_lock(request.ttl)", "try_lock(0)"),
    ("MyLock(client, key)", "MyLock(None, key)")])
def test_call_that_throws_in_the_drivers_file_before_a_reply_is_no_verdict(starter, old, new):
    starter.edit(old, new)
    assert "fails without any fault" in starter.check("test", 3).text


def test_constant_ttl_is_named_and_a_wrong_unit_is_a_bug(starter):
    starter.edit("px=round(ttl * 1000)", "ex=6")
    result = starter.check("test --budget 2runs", 1)
    assert '"ttl" is 1 s, but the lock has a TTL of 6 s' in result.output
    starter.edit("ex=6", "ex=round(ttl * 1000)")
    assert "long-ttl" in starter.check("test --budget 2runs", 1, {"ttl": "100ms"}).bugs


def test_active_virtual_environment_wins(starter):
    environment = Path.cwd() / "env"
    subprocess.run(["/usr/bin/python3", "-m", "venv", "--without-pip", environment], check=True)
    os.environ.update(HOLDFAST_PYTHON="", VIRTUAL_ENV=str(environment))
    assert f"'redis'; install it for {environment}/bin/python" in starter.check("test", 3).output

    (next(environment.glob("lib/*/site-packages")) / "debian.pth").write_text("/usr/lib/python3/dist-packages")
    first_line = starter.check("test --budget 1runs", 1).output.splitlines()[0]
    assert re.search(rf"Python 3\S+ \({environment}/bin/python\), redis \d", first_line)


def test_sweep_says_what_it_can_resolve_and_how_to_do_better(starter):
    result = starter.check("sweep --vary lock.ttl=1s,2s --seeds 2 --jobs 1", 0, clients=PAUSE["clients"], until="1h")
    assert "cannot show a rate below about 44 per day" in result.output
    command = re.search(r"simulate:\n +(.*)", result.output)[1]
    subprocess.run(command, shell=True, check=True, capture_output=True)
