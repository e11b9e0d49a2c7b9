"""The places of commands, errors and background work, as the hosts record them."""

import re
import shutil
import subprocess
from pathlib import Path

import pytest
from harness.locks import turn, works
from harness.program import LOCKS, holdfast, read, write

pytestmark = pytest.mark.fixes(False)

PROJECTS = LOCKS / "projects"
LATE_RIVAL = {"A": works("5s"), "B": turn("3500ms")}
TOGETHER = {"A": turn(), "B": {"process": "A", "steps": turn()}}


def open_project(name, *edits, packages={}):
    """Copies a project here. Each edit replaces a text of its lock. `packages` are the installed ones, by their alias."""
    shutil.copytree(PROJECTS / name, ".", dirs_exist_ok=True)
    (lock,) = Path().glob("lock.[pjg][yso]")
    for old, new in edits:
        assert old in read(lock)
        write(lock, read(lock).replace(old, new))
    for alias, package in packages.items():
        Path("node_modules").mkdir(exist_ok=True)
        Path("node_modules", alias).symlink_to(LOCKS / "node_modules" / package)


def place(code):
    (lock,) = Path().glob("lock.[pjg][yso]")
    (number,) = [number for number, line in enumerate(read(lock).splitlines(), 1) if code in line]
    return f"{lock}:{number}"


def explain(driver, clients, faults=[], **lock):
    write("case.json", {"servers": {"n1": {}}, "lock": {"driver": driver, "ttl": "3s", **lock},
                        "clients": clients, "faults": faults})
    return holdfast("run case.json --seeds 1 --explain --allow-exec", status=1)


def first_bug(driver, options="", **lock):
    write("lock.json", {"servers": {"n1": {}}, "lock": {"driver": driver, "ttl": "3s", **lock}, "work": "1s"})
    return holdfast(f"test --jobs 1 --fail-fast {options}", status=1)


def line_of(result):
    found = re.search(r"(?m)^ *line +(\S+)", result.output)
    return found and found[1]


THREAD = "threading.Thread(target=self.beat, daemon=True).start()"
ENDS_AT_ONCE = ("        return True\n", "        self.done.set()\n        return True\n")


@pytest.mark.parametrize("kind, start", [("thread", THREAD), ("timer", "threading.Timer(0.5, self.beat).start()"),
                                         ("task", "POOL.submit(self.beat)")])
def test_renewal_that_ends_quietly_has_a_row_and_no_line(kind, start):
    open_project("threads", (THREAD, start), ENDS_AT_ONCE)
    result = explain("driver.py", LATE_RIVAL, watchdog=True)
    assert result.bugs == {"not-renewed"} and line_of(result) is None
    assert re.search(rf"0\.[05]0\d s the {kind} that A started at {place(start)} ends", result.text)
    assert ("ends, in beat" in result.text) == (kind != "timer")


def test_renewal_that_is_still_running_shows_where_it_began():
    open_project("threads", ("self.ms / 3000", "self.ms"))
    result = explain("driver.py", LATE_RIVAL, watchdog=True)
    assert f"A starts a thread at {place(THREAD)}" in result.text and " ends, " not in result.text


def test_renewal_that_has_worked_is_not_the_line():
    open_project("threads", ('"PEXPIRE", self.ms)', '"PEXPIRE", self.ms)\n            break'))
    result = explain("driver.py", {"A": works("6s"), "B": turn("4500ms")}, watchdog=True)
    assert line_of(result) is None and re.search(r"1\.00\d s the thread that A started", result.text)


def test_task_that_ends_quietly_has_a_row():
    open_project("tasks")
    result = explain("driver.py", LATE_RIVAL, watchdog=True)
    assert re.search(rf"2\.00\d s the task that A started at {place('create_task')} ends, in beat", result.text)


def test_error_that_ends_the_renewal_is_the_line_and_the_last_command_is_not():
    open_project("threads", ("3000):\n", '3000):\n            self.client.incr("beats")\n            threading.local().token\n'))
    result = first_bug("driver.py", watchdog=True)
    assert line_of(result) == place("local().token") and not re.search(r"(?m)^ +> .*INCR", result.output)
    assert re.search(rf"AttributeError[^(]*\({place('local().token')}\)", result.text)


CLIENTS = ["ioredis", "ioredis-2"]
IGNORES_REPLY = ("done(error, Boolean(reply))", "done(error, !error)")


@pytest.mark.drivers
@pytest.mark.parametrize("client", CLIENTS)
def test_callers_of_one_process_keep_their_cause_and_line(client):
    open_project("callbacks", IGNORES_REPLY, packages={"ioredis": client})
    for result in explain("driver.js", TOGETHER), first_bug("driver.js"):
        assert result.bugs == {"granted-without-quorum"} and line_of(result) == place("redis.set(")
        assert "unknown call" not in result.text
    assert "same process" not in result.text  # The bug survives in separate processes.


@pytest.mark.drivers
@pytest.mark.parametrize("client", CLIENTS)
def test_command_just_before_a_crash_is_its_calls_and_the_crash_has_one_time(client):
    two_steps = ('"PX", ms, "NX", (error, reply) => {', '"NX", (error, reply) => {\nif (reply) redis.pexpire(key, ms);')
    open_project("callbacks", two_steps, packages={"ioredis": client})
    result = first_bug("driver.js", "--faults crash", owner="process")
    assert line_of(result) == place("redis.set(") and "background" not in result.text
    assert "(acquire SET)" in result.text
    assert len({*re.findall(r"([\d.]+) s [AB] crashes", result.text), *re.findall(r"crashed at ([\d.]+) s", result.text)}) == 1


@pytest.mark.drivers
@pytest.mark.parametrize("handler", [", (error) => {\nif (error) throw error;\n}", ""], ids=["callback", "promise"])
def test_error_of_a_client_is_shown_where_it_escaped(handler):
    open_project("callbacks", (", () => {});", f"{handler});"), packages={"ioredis": "ioredis"})
    result = first_bug("driver.js", "--faults error", watchdog=True)
    assert any(bug.startswith("library-crash") for bug in result.bugs)
    assert line_of(result) == place("PEXPIRE") and "redis-parser" not in result.text


@pytest.mark.drivers
def test_timer_that_is_cleared_too_early_has_a_row():
    open_project("callbacks", ("const renew = () =>", "const renew = () => clearInterval(timers.get(token)) &&"),
                 packages={"ioredis": "ioredis"})
    result = explain("driver.js", LATE_RIVAL, watchdog=True)
    assert re.search(rf"1\.00\d s the timer that A started at {place('setInterval')} ends", result.text)


@pytest.mark.drivers
def test_command_from_a_goroutine_of_the_client_has_the_line_of_its_caller():
    open_project("goroutines")
    subprocess.run(["go", "mod", "download"], check=True)
    lock = {"driver": "driver/driver.go", "ttl": "3s", "watchdog": False}
    write("lock.json", {"servers": {"n1": {}}, "lock": lock, "work": "1s"})
    result = holdfast("test --jobs 1 --max-faults 0", status=1)
    assert set(re.findall(r" SET job [^(]*\((\S+?)[,)]", result.text)) == {place("SetNX")}
    assert result.output.count("BUG:") == 1
