"""Drivers that are only the function `hold`, in Python and Node.js."""

import re

import pytest
from harness.locks import ONE_SERVER, assert_passes, turn
from harness.program import LOCKS, holdfast, read, write

NODE = pytest.mark.drivers
# B calls while A holds the lock, and until it gets it.
CONTENTION = {"clients": {"A": turn(), "B": [{"sleep": "100ms"}, {"acquire": "job", "wait": "5s", "on_failure": "retry"},
                                             {"work": "100ms"}, {"release": "job"}]},
              "requires": ["A released", "B released"]}
THROWS = {"clients": {"A": [{"acquire": "job"}, {"work": "100ms"}, {"release": "job", "throws": True}], "B": turn("1s")},
          "requires": ["A released", "B released"]}
PYTHON = "from project_locks import *\nfrom holdfast_driver import Description\n"
TRYING_CLASS = "class hold(Guard):\n def __exit__(self, *error): self.lock.owned() and self.lock.release()\n"
JAVASCRIPT = """const { randomUUID } = require("node:crypto");
const redis = new (require("ioredis"))(process.env.REDIS_URL).on("error", () => {});
const take = async (key, token = randomUUID()) => (await redis.set(key, token, "PX", 2000, "NX")) && token;
const give = (key, token) =>
  redis.eval("if redis.call('GET', KEYS[1]) == ARGV[1] then redis.call('DEL', KEYS[1]) end", 1, key, token);
async function withLock(key, job) {
  const token = await take(key);
  if (!token) return;
  try { return await job(); } finally { await give(key, token); }
}
"""


def run(language, code, status=0, scenario=CONTENTION, command="run --seeds 1 --trace"):
    write("project_locks.py", read(LOCKS / "project_locks.py"))
    write(f"driver.{language}", (PYTHON if language == "py" else JAVASCRIPT) + code)
    write("case.json", {"servers": ONE_SERVER, "lock": {"driver": f"driver.{language}", "ttl": "2s"}, **scenario})
    return holdfast(command, "case.json", "--jobs=1", "--allow-exec", status=status)


def js(*values):
    return pytest.param("js", *values, marks=NODE)


def long_py(*values):
    return pytest.param("py", *values, marks=pytest.mark.long)


CORRECT = [
    ("py", "hold = trying"),
    ("py", "def hold(key, job): only_one(key)(job)()"),
    ("py", "async def hold(key, job):\n async with async_waiting(key): await job()"),
    long_py("hold = waiting"),
    long_py("hold = Guard"),
    long_py("hold = async_waiting"),
    long_py("def hold(key): return client.lock(key, timeout=2)"),
    long_py("def hold(key): return client.lock(key, timeout=2, blocking_timeout=0)"),  # It raises if the lock is taken.
    long_py("def hold(key): return async_client.lock(key, timeout=2)"),
    long_py("async def hold(key): return async_waiting(key)"),
    long_py("async def hold(key): return trying(key)"),
    js("exports.hold = withLock;"),
    js("exports.hold = async (key, job) => { if (!(await withLock(key, () => job().then(() => 1)))) throw Error('taken'); };"),
]


@pytest.mark.parametrize("language, code", CORRECT)
def test_correct_lock_passes_with_a_rival_and_with_a_job_that_throws(language, code):
    assert_passes(run(language, code))
    assert_passes(run(language, code, scenario=THROWS))


@pytest.mark.parametrize("manager", ["waiting", "Guard"])
def test_run_does_no_work_for_each_module_of_the_project(manager):
    spy = """import sys, types
class Spy(types.ModuleType):
    def __getattribute__(self, name):
        if is_running: print("a module was inspected")
        return super().__getattribute__(name)
is_running = False
sys.modules["spy"] = Spy("spy")
def hold(key):
    global is_running
    is_running = True
    print("hold was called")
"""
    result = run("py", f"{spy}    return {manager}(key)")
    assert "hold was called" in result.output and "a module was inspected" not in result.output


def test_manager_that_gives_false_is_exited():
    assert run("py", "hold = trying").output.count("B: left the block") > 1


@pytest.mark.parametrize("language, code", [
    ("py", "def hold(key, job):\n with trying(key): job()"),
    long_py("def hold(key): return trying(key, lambda reply: True)"),
    js("exports.hold = async (key, job) => { const token = await take(key); await job(); await give(key, token ?? ''); };"),
    js("exports.hold = (key, job) => withLock(key, () => void job());"),  # It does not wait for the job.
])
def test_job_that_runs_without_the_lock_is_a_bug(language, code):
    result = run(language, code, 1)
    assert result.bugs and "two holders" in result.text


@pytest.mark.parametrize("language, code", [
    long_py("def hold(key, job):\n lock = client.lock(key, timeout=2); lock.acquire(); job(); lock.release()"),
    long_py("async def hold(key, job):\n lock = async_client.lock(key, timeout=2)\n"
            " await lock.acquire(); await job(); await lock.release()"),
    js("exports.hold = async (key, job) => { const own = await take(key); if (own) { await job(); await give(key, own); } };"),
])
def test_key_that_stays_after_the_job_has_thrown_is_found(language, code):
    assert_passes(run(language, code))
    assert "key-left-behind" in run(language, code, 1, THROWS | {"requires": []}).labels


@pytest.mark.parametrize("language, code", [
    long_py("def hold(key, job):\n try: only_one(key)(job)()\n except Exception: only_one(key)(job)()"),
    js("exports.hold = (key, job) => withLock(key, job).catch(() => withLock(key, job));"),
])
def test_retry_of_a_job_that_has_thrown_ends_at_once(language, code):
    assert_passes(run(language, code, scenario=THROWS))


@pytest.mark.long
def test_cancelled_job_no_longer_holds_the_lock():
    assert "the lock has cancelled its job" in run("py", "hold = with_timeout", 3).text
    declared = "hold = with_timeout\ndef describe(config): return Description(claim='until_lost')"
    clients = {"A": turn("0s", "8s", {"work": "1s"}), "B": turn("300ms", "8s", {"work": "10ms"})}
    result = run("py", declared, 1, {"clients": clients, "abort_on_loss": True, "requires": ["B released"]})
    assert result.labels == {"undisturbed-hold"}  # No fault explains the loss, but there is only one holder.


@pytest.mark.parametrize("language, code, error", [
    ("py", "def hold(key): return trying(key, lambda reply: reply)", r"gave None, which does not say .* write hold\(key, job\)"),
    long_py("def hold(key): return trying(key, lambda reply: (reply, 1))", "does not say whether it has the lock"),
    long_py(TRYING_CLASS + " def __enter__(self): return self.lock.acquire(blocking=False) or None", "gave None"),
    long_py(TRYING_CLASS + " __enter__ = lambda self: self.lock.acquire(blocking=False) or None", "gave None"),
    long_py("exec('class hold(Guard):\\n def __enter__(self): self.lock.acquire()')", "gave None"),  # It has no source.
    long_py("def hold(key): return True", "must return a context manager, not True"),
    long_py("def hold(): pass", r"takes \(key\) or \(key, job\)"),
    long_py("def hold(key, job): return with_timeout(key, job)", "write async def"),
    long_py("", "must define hold"),
    js("exports.hold = (key, job) => void withLock(key, job);", "job was called after hold had ended"),
    js("", "must export the function hold or connect"),
])
def test_mistake_in_the_driver_is_no_verdict(language, code, error):
    assert re.search(error, run(language, code, 3).text)


@pytest.mark.parametrize("language, code, promise", [
    ("py", "hold = trying\ndef describe(config): return Description(wait='limited')", "wait='limited'"),
    long_py("hold = trying\ndef describe(config): return Description(claim='deadline')", "claim='deadline'"),
    js("exports.hold = withLock; exports.describe = () => ({ extend: true });", "extend: true"),
])
def test_promise_that_a_function_cannot_keep_is_refused(language, code, promise):
    assert f"hold cannot keep {promise}" in run(language, code, 2).text


@pytest.mark.long
def test_other_promises_are_checked():
    assert run("py", "hold = trying\ndef describe(config): return Description(wait='unlimited')", 1).bugs
    assert_passes(run("py", "hold = waiting\ndef describe(config): return Description(wait='unlimited')"))
