"""Usage: own_code_test.py HOLDFAST [TEST...]

Checks what users learn about their own code: the faulty line, their output, their exceptions, and
the settings that their lock really uses. `Python` needs only Debian's redis module.
"""

import json
import os
import pathlib
import re
import shutil
import signal
import subprocess
import tempfile
import unittest
import unittest.mock

from verdicts_test import HERE, HOLDFAST, holdfast

DRIVERS = HERE.parents[2] / "scenarios/drivers"
# A is paused after its second command, until B has taken the lock.
PAUSE = {
    "clients": {"A": [{"acquire": "job"}, {"work": "100ms"}, {"release": "job"}],
                "B": [{"sleep": "1500ms"}, {"acquire": "job"}, {"work": "1s"}, {"release": "job"}]},
    "faults": [{"pause": "A", "on": {"client": "A", "point": "command_sent", "nth": 2}, "for": "2s"}]}
# A is paused past its lease, and then works for long enough to renew B's key.
# A dies with the lock, for which B waits.
CRASH = {
    "clients": {"A": [{"acquire": "job"}, {"work": "1s"}, {"release": "job"}],
                "B": [{"sleep": "200ms"}, {"acquire": "job", "wait": "30s"}, {"release": "job"}]},
    "faults": [{"crash": "A", "at": "500ms"}]}

ONE_HOLD = {"clients": {"A": PAUSE["clients"]["A"]}}
CANCELLED_HOLD = {**ONE_HOLD, "faults": [{"cancel": "A", "at": "50ms"}], "requires": ["A released"]}


class Project(unittest.TestCase):
    """A folder with the starter of a language."""

    def start(self, language, name="mylock", tree=None, **files):
        """Runs `holdfast new` among the files of `tree`, and those that are named like go_mod. Returns its output."""
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        for path, text in ({key.replace("_", "."): text for key, text in files.items()} | (tree or {})).items():
            (self.folder / path).parent.mkdir(parents=True, exist_ok=True)
            (self.folder / path).write_text(text)
        wrote = holdfast("new", name, "--driver", language, cwd=self.folder).stdout
        self.driver = self.folder / re.match(r"Wrote (\S+)", wrote)[1]
        return wrote

    def set_variables(self, **variables):
        self.enterContext(unittest.mock.patch.dict(os.environ, variables))

    def edit(self, old, new, file=None):
        file = file or self.driver
        self.assertIn(old, file.read_text())
        file.write_text(file.read_text().replace(old, new))

    def holdfast(self, command, status, lock=None, **keys):
        lock = {"driver": str(self.driver.relative_to(self.folder)), "ttl": "1s", **(lock or {})}
        (self.folder / "mylock.json").write_text(json.dumps({"servers": {"n1": {}}, "lock": lock, **keys}))
        result = holdfast(*command.split(), "mylock.json", cwd=self.folder)
        self.assertEqual(result.returncode, status, result.stdout)
        return result.stdout

    def assert_line(self, source, scenario=PAUSE, heading="line", file=None, lock=None):
        """Expects the report to name the line that contains `source`, and returns the report."""
        file = file or self.driver
        ((number, line),) = [one for one in enumerate(file.read_text().splitlines(), 1) if source in one[1]]
        text = self.holdfast("run --seeds 1 --explain", 0 if "expect" in scenario else 1, lock, **scenario)
        place = re.escape(f"{file.relative_to(self.folder)}:{number}")
        self.assertRegex(text, rf"\n{heading} +{place}( in \S+)?\n +\| {re.escape(line.strip())}\n")
        return text

    def assert_library_crash(self, error):
        self.assertRegex(self.holdfast("run --seeds 1 --explain", 1, **ONE_HOLD), f"(?s)library-crash.*{error}")


class Python(Project):
    HEARTBEAT = """
        done = threading.Event()
        def heartbeat():
            while not done.wait(request.ttl / 3):
                client.pexpire(request.key, round(request.ttl * 1000))
        threading.Thread(target=heartbeat, daemon=True).start()
        return Lease(release=lambda: done.set() or lock.unlock())"""

    def setUp(self):
        self.start("python")
        self.edit("import time", "import logging, threading, time")

    def test_line_is_in_the_terminal_and_on_the_page(self):
        self.assert_line("client.delete(")
        page = self.folder / "reports-out/mylock-sim-seed-1.html"
        self.assertRegex(page.read_text(), r'(?s)<mark> +\d+ +return self.client.get.*id="timeline".*class="faulty')

    def test_line_of_a_watchdog_that_nobody_declared(self):
        self.edit("\n        return Lease(release=lock.unlock)", self.HEARTBEAT)
        self.assertIn('If that is a renewal, set "watchdog": true', self.holdfast("test --budget 1runs", 1))
        # The starter's release is broken too.
        text = self.holdfast("test --faults pause --strict", 1, {"watchdog": True})
        self.assertRegex(text, r"line +mylock.py:\d+ in \w+\n +\| client.pexpire")

    def test_error_that_ends_a_thread_is_a_library_crash(self):
        self.edit("\n        return Lease(", "\n        threading.Timer(0.05, lambda: lock.renew()).start()\n        return Lease(")
        self.assert_library_crash("AttributeError")

    def test_watchdog_that_is_not_seen_is_a_bug(self):
        self.assertIn("BUG: not-renewed", self.holdfast("test", 1, {"watchdog": True}))

    def test_stall_shows_where_the_waiter_is_blocked(self):
        self.edit("time.sleep(config.retry)", "threading.Event().wait(request.wait)")
        self.assert_line("threading.Event()", CRASH, "blocked at")

    def test_line_of_a_task(self):
        self.edit("import redis\n", "import redis.asyncio as redis\n")
        self.edit('node["host"], node["port"], socket_timeout=0.25', 'host=node["host"], port=node["port"]')
        for old in ("def try_lock", "def unlock", "def acquire"):
            self.edit(old, "async " + old)
        for old in ("self.client.", "lock.try_lock("):
            self.edit(old, "await " + old)
        self.assert_line("client.delete(")

    def test_calls_of_one_caller_share_their_context_and_their_task(self):
        self.driver.write_text((HERE / "token_in_context.py").read_text())
        clients = {"A": [{"acquire": "job"}, {"work": "300ms"}, {"check_held": "job"}, {"release": "job"}],
                   "B": {"process": "A", "steps": [{"sleep": "100ms"}, {"acquire": "job", "wait": "500ms"}, {"release": "job"}]}}
        self.holdfast("run --seeds 1", 0, clients=clients, requires=["A released", "B acquired"])

    def test_no_run_repeats_the_clients_lazy_set_up(self):
        self.edit("import redis\n", "import redis, sys\nsys.addaudithook(lambda event, _: event == 'open' and print('opens'))\n")
        self.assertNotIn("opens", self.holdfast("run --seeds 1 --trace", 0, clients=CRASH["clients"]))

    def test_warm_up_does_not_call_a_patch_of_the_client(self):
        self.edit("import redis\n", "import redis\ncalls, plain_set = [], redis.Redis.set\n"
                  "redis.Redis.set = lambda *a, **k: calls.append(print('calls so far:', len(calls))) or plain_set(*a, **k)\n")
        self.assertIn("A: calls so far: 0", self.holdfast("run --seeds 1 --trace", 0, clients=CRASH["clients"]))

    def test_search_stops_at_the_first_bug_with_any_number_of_jobs(self):
        texts = []
        for jobs in (1, 3):
            shutil.rmtree(self.folder / "mylock.findings", ignore_errors=True)
            texts.append(self.holdfast(f"test --fail-fast --jobs {jobs}", 1))
        self.assertEqual(*(re.sub(r"(?m)^run \d+ of .*\n|^(shrinking|explaining|replaying|Starting|\S+ took) .*\n", "", text) for text in texts))
        self.assertRegex(texts[0], r"(?s)Stopped at the first bug.*\n  line +mylock.py:\d+ in unlock")

    def test_bug_replays_after_ctrl_c(self):
        self.holdfast("run --seeds 1", 0)
        command = [HOLDFAST, "test", "--budget=1h"]
        with subprocess.Popen(command, cwd=self.folder, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as test:
            next(line for line in test.stdout if line.startswith("Found deleted-by-non-owner"))
            test.send_signal(signal.SIGINT)
            text = test.stdout.read()
        self.assertEqual(test.returncode, 130, text)
        self.assertIn("BUG: deleted-by-non-owner", text)

        (replay,) = re.findall(r"replay +(.*)", text)
        again = subprocess.run(replay.split(), cwd=self.folder, capture_output=True, text=True)
        self.assertEqual(again.returncode, 1, again.stdout)
        self.assertIn("bug (deleted-by-non-owner):", again.stdout)

    def test_output_appears_once_with_its_time(self):
        self.edit("        deadline =", '        print("mine: print"); logging.warning("mine: log"); breakpoint()\n'
                                        "        deadline =")
        for command in ("run --seeds 1 --explain", "run --seeds 1 --trace", "run --seeds 1 --trace --explain"):
            text = self.holdfast(command, 1, **PAUSE)
            self.assertEqual(re.findall(r"(\S+ s .): .*mine: (\w+)", text),
                             [(at, how) for at in ("0.000 s A", "1.500 s B") for how in ("print", "log")])
        self.assertIn("B:   request = Request(key='job'", text)
        self.assertRegex((self.folder / "reports-out/mylock-sim-seed-1.html").read_text(), 'mark printed.*mine: print')

    def test_starter_in_a_subfolder_has_its_files_beside_it(self):
        self.start("python", "tests/locks/job")
        self.assertEqual(sorted(os.listdir(self.driver.parent)), ["holdfast_driver.pyi", "job.json", "job.py"])
        self.assertIn('"driver": "job.py"', self.driver.with_suffix(".json").read_text())

    def test_starter_neither_hides_a_module_nor_leaves_the_folder(self):
        for name, error in (("redis", "would hide"), ("a/uuid", "would hide"), ("a/../../b", "below"), ("/a", "below")):
            result = holdfast("new", name, "--driver", "python", cwd=self.folder)
            self.assertEqual((result.returncode, error in result.stdout), (2, True), result.stdout)

    def test_each_caller_keeps_one_lock_object_for_a_key(self):
        self.edit("= client, key", "= client, key; print('new object')")
        turn = [{"acquire": "job"}, {"release": "job"}]
        clients = {"A": 2 * turn, "B": {"process": "A", "steps": 2 * turn}}
        self.assertEqual(self.holdfast("run --seeds 1 --trace", 0, clients=clients).count("new object"), 2)

    def test_lock_file_alone_declares_a_watchdog_in_a_live_run(self):
        self.holdfast("run --world live", 0, {"watchdog": True}, worlds=["live"], clients={"A": PAUSE["clients"]["A"]})

    def test_hidden_variable_names_the_fix(self):
        self.edit("    node =", '    import os; os.environ["REDIS_URL"]\n    node =')
        self.set_variables(REDIS_URL="redis://localhost")
        self.assertIn("HOLDFAST_PASS_ENV=REDIS_URL", self.holdfast("test", 3))
        os.environ["HOLDFAST_PASS_ENV"] = "REDIS_URL"
        self.holdfast("run --seeds 1", 0, clients=CRASH["clients"])

    def test_wrong_result_of_acquire_has_no_traceback(self):
        self.edit("Lease(release=lock.unlock)", '"token"')
        self.assertRegex(self.holdfast("test", 3), r"must return a Lease or None, not 'token'\n\Z")

    def test_line_is_the_caller_of_a_wrapper_for_scripts(self):
        self.edit("self.client.delete(self.key) == 1", """self._evaluate("return redis.call('DEL', KEYS[1])")
    def _evaluate(self, script):
        return self.client.eval(script, 1, self.key)""")
        self.assert_line("self._evaluate(")

    def test_typo_is_an_error_in_the_set_up(self):
        self.edit("lock.unlock", "lambda: lock.unlock(request.name)")
        self.assertRegex(self.holdfast("test", 3), r'mylock.py", line \d+, in <lambda>\n.*request.name')

    def test_exception_of_the_lock_fails_its_call_with_a_traceback(self):
        self.edit("get(self.key) == self.token", "get(self.key).decode() == self.token.decode()")
        clients = {"A": [{"acquire": "job"}, {"work": "2s"}, {"release": "job"}]}
        text = self.holdfast("run --seeds 1 --trace", 0, clients=clients)
        self.assertRegex(text, r'(?s)A: Traceback.*in unlock.*A: AttributeError')

    def test_constant_ttl_is_named_and_a_wrong_unit_is_a_bug(self):
        self.edit("px=round(ttl * 1000)", "ex=6")
        text = self.holdfast("test --budget 2runs", 1)
        self.assertRegex(text, 'a TTL of 6 s, but mylock.json says 1 s')
        self.edit("ex=6", "ex=round(ttl * 1000)")
        self.assertIn("BUG: long-ttl", self.holdfast("test --budget 2runs", 1, {"ttl": "100ms"}))

    def test_active_virtual_environment_wins(self):
        environment = self.folder / "env"
        subprocess.run(["/usr/bin/python3", "-m", "venv", "--without-pip", environment], check=True)
        self.set_variables(HOLDFAST_PYTHON="", VIRTUAL_ENV=str(environment))
        self.assertIn(f"'redis'; install it for {environment}/bin/python", self.holdfast("test", 3))

        (next(environment.glob("lib/*/site-packages")) / "debian.pth").write_text("/usr/lib/python3/dist-packages")
        first_line = self.holdfast("test --budget 1runs", 1).splitlines()[0]
        self.assertRegex(first_line, rf"Python 3\S+ \({environment}/bin/python\), redis \d")

    def test_sweep_says_what_it_can_resolve_and_how_to_do_better(self):
        text = self.holdfast("sweep --vary lock.ttl=1s,2s --seeds 2 --jobs 1", 0, clients=PAUSE["clients"], until="1h")
        self.assertIn("cannot show a rate below about 44 per day", text)
        command = re.search(r"simulate:\n +(.*)", text)[1]
        subprocess.run(command, shell=True, cwd=self.folder, check=True, capture_output=True)


class Interpreter(Project):
    """Another python3 than the system's is first in PATH. It has no packages."""

    def setUp(self):
        self.start("python", tree={"shims/python3": '#!/bin/sh\n"${CHOSEN_PYTHON:?}" "$@"\n'})
        (self.folder / "shims/python3").chmod(0o755)
        subprocess.run(["/usr/bin/python3", "-m", "venv", "--without-pip", self.folder / "env"], check=True)
        self.python = self.folder / "env/bin/python3"
        self.set_variables(HOLDFAST_PYTHON="", VIRTUAL_ENV="", PATH=f"{self.python.parent}:/usr/bin:/bin")

    def test_own_driver_runs_on_it(self):
        self.assertIn(f"'redis'; install it for {self.python}", self.holdfast("test", 3))

    def test_shim_sees_the_variables_of_its_version_manager(self):
        self.set_variables(PATH=f"{self.folder}/shims:/usr/bin:/bin", CHOSEN_PYTHON=str(self.python))
        self.assertIn(f"'redis'; install it for {self.python}", self.holdfast("test", 3))

    def test_shipped_driver_ignores_it(self):
        self.holdfast("run --seeds 1", 0, {"driver": "redis-py"}, clients={"A": PAUSE["clients"]["A"]})


class OtherLanguages(Project):
    def test_commonjs(self):
        self.start("node")
        self.assert_line("redis.del(")
        self.edit("setTimeout(retryMs)", "setTimeout(waitMs)")
        self.assert_line("setTimeout(", CRASH, "blocked at")
        self.edit("redis.get(", "redis.gett(")
        self.assertRegex(self.holdfast("test", 3), r"gett is not a function\n +at MyLock.unlock .*mylock.js:\d+")
        self.edit("{ release: () => lock.unlock() }", '"token"')
        self.assertRegex(self.holdfast("test", 3), r"acquire must return .*\n\Z")

    def test_type_error_in_a_timer_is_a_library_crash(self):
        self.start("node")
        self.edit("    return { release", "    setTimeout(() => lock.renew(), 50);\n    return { release")
        self.assert_library_crash("TypeError")

    def test_es_module(self):
        self.start("node", package_json='{"type": "module"}')
        self.assertEqual(self.driver.suffix, ".mjs")
        self.assert_line("redis.del(")

    def test_typescript_module_with_a_callback_lock_and_a_watchdog(self):
        self.start("node", tsconfig_json="{}", lock_ts="""
type Body = () => Promise<void>;
export async function withLock(redis: any, key: string, ttlMs: number, body: Body) {
  if (!(await redis.set(key, Math.random(), "PX", ttlMs, "NX"))) return;
  console.log("locked");
  const timer = setInterval(() => redis.pexpire(key, ttlMs), ttlMs / 3);
  await body();
  clearInterval(timer);
}""")
        self.edit("  return async ({", "  return ({ key, ttlMs, hold }) => hold((body) => withLock(redis, key, ttlMs, body));\n"
                                       "  return async ({")
        self.edit('wait: "limited"', 'wait: "once"')
        self.edit("import type", 'import { withLock } from "./lock";\nimport type')
        text = self.holdfast("test --faults pause --strict", 1, {"watchdog": True})
        self.assertRegex(text, r"line +lock.ts:\d+.*\n +\| .*redis.pexpire")
        self.assertIn("A: locked", self.holdfast("run --seeds 1 --trace", 1, clients=CRASH["clients"]))

    def test_go_module(self):
        self.start("go", go_mod=(DRIVERS / "go/go.mod").read_text(), go_sum=(DRIVERS / "go/go.sum").read_text())
        subprocess.run(["go", "vet", "./..."], cwd=self.folder, check=True)
        self.assert_line("client.Del(")
        self.edit("time.Sleep(config.Retry)", "time.Sleep(request.Wait)")
        self.assert_line("time.Sleep(", CRASH, "blocked at")

    def test_go_lock_with_a_callback(self):
        self.start("go")
        self.edit("\t\tfor deadline", """return request.Hold(func(body func(context.Context) error) error {
            if locked, err := lock.TryLock(ctx, request.TTL); !locked { return err }
            defer lock.Unlock(context.WithoutCancel(ctx))
            return body(ctx)
        })
        for deadline""")
        self.assert_line("client.Del(")

    def test_go_starter_releases_for_a_cancelled_holder(self):
        self.start("go")
        self.edit('Wait: "limited"', 'Wait: "limited", Cancel: true')
        self.edit("return lock.Unlock(", 'println("cancelled:", ctx.Err() != nil); return lock.Unlock(')
        self.assertRegex(self.holdfast("run --seeds 1 --trace", 0, **CANCELLED_HOLD), "cancelled: true")

    def test_go_release_with_the_context_of_a_cancelled_holder_is_a_bug(self):
        self.start("go")
        self.edit('Wait: "limited"', 'Wait: "limited", Cancel: true')
        self.edit("context.WithoutCancel(ctx)", "ctx")
        self.assertIn("BUG: undisturbed-hold", self.holdfast("test --faults cancel --fail-fast", 1))

    def test_error_that_ends_a_java_thread_is_a_library_crash(self):
        self.start("java")
        self.edit("return request.retry(", "new Thread(() -> { throw new IllegalStateException(); }).start();\n"
                                           "return request.retry(")
        self.assert_library_crash("IllegalStateException")

    def test_java(self):
        self.start("java")
        self.assert_line("redis.del(")
        self.edit("return request.retry(", "if (lock.tryLock(1000)) return new Lease(lock::unlock);\n"
                                           "Thread.sleep(request.waitMs());\nreturn request.retry(")
        self.assert_line("Thread.sleep(", CRASH, "blocked at")

    def test_php(self):
        self.start("php")
        self.edit(" && $this->redis->del(", "\n&& $this->redis->del(")
        self.assert_line("redis->del(")
        self.edit(r"new Holdfast\Lease(release: $lock->unlock(...))", "'token'")
        self.assertRegex(self.holdfast("test", 3), r"must return a Lease or null, not string\n\Z")


if __name__ == "__main__":
    unittest.main()
