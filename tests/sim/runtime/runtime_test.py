"""Tests the simulation runtime with the experiments of probe_driver.cc. Most tests play Holdfast's
side of the simulation protocol. The last classes run the whole program.
"""

import base64
import ctypes
import errno
import json
import os
import platform
import re
import select
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import time
import unittest
from pathlib import Path

import pytest
from harness.program import BUILD, PROGRAM

pytestmark = pytest.mark.skipif(platform.machine() not in ("x86_64", "aarch64"), reason="the runtime is not built")
RUNTIME = f"{BUILD}/holdfast-runtime"
PROBE, DENY_CALL = (f"{BUILD}/tests/sim/runtime/holdfast_{name}" for name in ("probe_driver", "deny_call"))
WALL_US = 1_700_000_000_000_000
NOBODY = 65534
LIBC = ctypes.CDLL(None)
IPC_RMID, IPC_CREAT = 0, 0o1000
TIMEOUT = int(os.environ.get("TEST_TIMEOUT", 180))  # In seconds. An emulator needs more.
PYTHON_DRIVER = """
import os, random, socket, uuid
from holdfast_driver import Description, Lease
TOKEN = f"drawn {uuid.uuid4().hex[:8]} {random.getrandbits(32)} {socket.gethostname()} {os.getpid()}"
def describe(config): return Description(claim="none", key=False)
def connect(config): return lambda request: Lease(lambda: None, TOKEN)
"""


class Supervisor:
    """The runtime with the probe driver."""

    def __init__(self, test, mode="", boot=0, command=(RUNTIME, PROBE), **options):
        self._socket, theirs = socket.socketpair()
        self._socket.settimeout(TIMEOUT)
        with theirs:
            shell = ["sh", "-c", 'exec "$@" 3<&0 </dev/null', "sh"]
            process = subprocess.Popen([*shell, *command, mode], stdin=theirs, **options)
        self._lines = self._socket.makefile()
        for cleanup in (process.wait, process.kill, self._socket.close, self._lines.close):
            test.addCleanup(cleanup)
        self.now, self.next, self.wall_offset = 0, None, 0
        self.hello = self._exchange({"type": "hello", "boot": boot}, "hello")[-1]

    def _exchange(self, message, last):
        self._socket.sendall(json.dumps(message, separators=(",", ":")).encode() + b"\n")
        replies = [json.loads(self._lines.readline())]
        while replies[-1]["type"] not in (last, "error"):
            replies.append(json.loads(self._lines.readline()))
        return replies

    def step(self, kind, **fields):
        clocks = {"now": self.now, "wall": WALL_US + self.now + self.wall_offset}
        replies = self._exchange({"type": kind, **clocks, **fields}, "idle")
        self.next = replies[-1].get("next")
        return [reply for reply in replies if reply["type"] != "idle"]

    def begin(self, key, seed=1):
        """Starts a new run, and returns the messages of its first acquire."""
        self.step("stop")
        self.now = 0
        nodes = [{"host": "n1", "port": 6379}]
        self.at_start = self.step("start", seed=seed, nodes=nodes, hosts=["n1", "Far_2"])
        return self.step("acquire", id=1, key=key)

    def wait(self, messages=()):
        """Lets time pass until there are messages, and returns them."""
        while not messages:
            self.now = self.next
            messages = self.step("timer")
        return messages

    def token(self, key, seed=1):
        return self.wait(self.begin(key, seed))[0]["token"]


@pytest.mark.live
class SameAsLinux(unittest.TestCase):
    """Each experiment has the same result with and without the runtime."""

    def check(self, results):
        natives = {key: Supervisor(self, command=(PROBE,)) for key in results}
        for key, expected in results.items():
            with self.subTest(key):
                native = natives[key]._exchange({"type": "acquire", "id": 1, "key": key}, "return")
                simulated = [Supervisor(self, mode).token(key) for mode in ("", "snapshot")]
                self.assertEqual([native[-1]["token"], *simulated], [expected] * 3)

    def test_timeout_ends_after_its_deadline(self):  # redis-lock-py 1.3.0 waits a second time otherwise.
        self.check({"timeout": "late"})

    def test_waits_and_signals(self):
        self.check({"condition": "notified", "descriptors": "1,2", "spin": "done", "clock-loop": "done",
                    "interrupt:restart": "read", "interrupt:blocked": "read", "interrupt:fail": "EINTR"})

    def test_blocking_write_waits_for_its_reader(self):
        whole = {f"write:{how}": "whole intact" for how in ("writev", "send", "sendmsg", "ignored-signal")}
        self.check({**whole, "write:signal": "partial intact", "write:timeout": "partial intact",
                    "write:closed": "partial EPIPE"})

    def test_range_lock_waits_for_its_holder(self):
        self.check({"lock-range": "locked", "lock-range:alarm": "EINTR"})

    def test_program_reaches_its_own_sockets_and_proc_entry(self):
        self.check({"own-socket:tcp": "echoed", "own-socket:unix": "echoed", "own-proc": "worker"})


class Threads(unittest.TestCase):
    def test_seed_alone_decides_the_order_of_threads(self):
        for mode in ("", "snapshot"):
            first, second = Supervisor(self, mode), Supervisor(self, mode)
            orders = [first.token("race", seed) for seed in range(8)]
            again = [second.token("race", seed) for seed in reversed(range(8))]
            self.assertEqual(orders, again[::-1])
            self.assertGreater(len(set(orders)), 4)

    def test_waits_take_simulated_time(self):
        supervisor = Supervisor(self)
        for key, token, ms in [
            ("condition", "notified", 3000),
            ("descriptors", "1,2", 3500),
            ("interrupt:restart", "read", 2000),
            ("interrupt:blocked", "read", 2000),
            ("interrupt:fail", "EINTR", 2000),
            ("write:send", "whole intact", 500),
        ]:
            self.assertEqual((supervisor.token(key), supervisor.now // 1000), (token, ms), key)

    def test_loop_that_polls_the_clock_ends(self):
        supervisor = Supervisor(self)
        self.assertEqual(supervisor.token("clock-loop"), "done")
        self.assertIn(supervisor.now // 1000, range(50, 55))

    def test_thread_that_spins_lets_the_other_run(self):
        for mode in ("", "snapshot"):
            supervisor = Supervisor(self, mode)
            self.assertEqual((supervisor.token("spin"), supervisor.now), ("done", 750))

    def test_long_computation_is_not_taken_for_a_spin(self):
        supervisor = Supervisor(self)
        for key in ("compute", "count-in-memory", "count-atomically"):
            supervisor.token(key)
            self.assertEqual(supervisor.now, 0, key)

    def test_step_of_the_wall_clock_moves_its_deadlines(self):
        supervisor = Supervisor(self)
        self.assertEqual(supervisor.token("wall"), str(WALL_US // 10**6))
        supervisor.begin("condition")
        supervisor.wall_offset = 600_000
        supervisor.step("timer")
        self.assertEqual(supervisor.next // 1000, 400)

    def test_child_processes_are_simulated(self):
        supervisor = Supervisor(self)
        token = supervisor.token("shell")
        self.assertEqual((token.split()[0], supervisor.now // 1000), ("7", 2000))
        self.assertEqual(supervisor.token("shell"), token)

    def test_exit_is_a_crash_but_a_signal_is_an_error(self):
        supervisor = Supervisor(self, "snapshot")
        crash = {"type": "crash", "message": "the process ended with exit 4"}
        self.assertEqual(supervisor.begin("exit"), [crash])
        self.assertIn("signal 6", supervisor.begin("abort")[0]["message"])


class Entropy(unittest.TestCase):
    def assert_distinct(self, tokens):
        words = " ".join(tokens).replace("/", "").split()
        self.assertEqual(len(set(words)), len(words), tokens)

    def test_no_value_repeats_between_processes_or_seeds(self):
        def tokens():
            supervisors = [Supervisor(self, boot=boot) for boot in range(3)]
            return [one.token("entropy", seed) for one in supervisors for seed in range(3)]

        first = tokens()
        self.assert_distinct(first)
        self.assertEqual(tokens(), first)

    def test_copies_of_a_snapshot_share_only_what_was_drawn_before_it(self):
        supervisors = [Supervisor(self, "snapshot", boot) for boot in range(3)]
        self.assert_distinct([one.token("entropy") for one in supervisors])
        parts = [supervisors[0].token("entropy", seed).split("/") for seed in range(3)]
        self.assert_distinct([after for after, before in parts])
        self.assertEqual(len({before for after, before in parts}), 1)

    def test_load_of_the_machine_is_hidden(self):
        self.assertEqual(Supervisor(self).token("load"), "steady")

    def test_random_device_depends_only_on_the_seed(self):
        supervisors = [Supervisor(self, "snapshot") for _ in range(2)]
        first, second = ([one.token("random-device", seed) for seed in range(3)] for one in supervisors)
        self.assert_distinct(first)
        self.assertEqual(first, second)

    @unittest.skipUnless(platform.machine() == "aarch64", "x86-64 cannot hide rdrand")
    def test_random_instruction_is_not_announced(self):
        hwcap2_rng = 1 << 16
        self.assertEqual(int(Supervisor(self).token("features")) & hwcap2_rng, 0)


class Snapshots(unittest.TestCase):
    def test_run_does_not_change_the_threads_and_descriptors_of_the_next(self):
        supervisor = Supervisor(self, "snapshot")
        self.assertEqual([supervisor.token("old-thread") for _ in range(3)], ["5"] * 3)
        self.assertEqual([supervisor.token("old-pipe") for _ in range(3)], ["*"] * 3)
        self.assertEqual(supervisor.token("old-duplicate"), "same")

    def test_nested_epoll_sets_stay_nested(self):
        supervisor = Supervisor(self, "snapshot")
        self.assertEqual([supervisor.token("old-nested-sets") for _ in range(2)], ["0,1"] * 2)

    def test_run_does_not_change_the_memory_of_the_next(self):
        for mode in ("snapshot", "shared-memory"):
            supervisor = Supervisor(self, mode)
            self.assertEqual([supervisor.token("count") for _ in range(2)], ["1", "1"])


class Network(unittest.TestCase):
    def connect(self, supervisor):
        connect = {"type": "connect", "socket": 1, "host": "Far_2", "port": 6379}
        self.assertEqual(supervisor.begin("ping:far_2"), [connect])

    def test_simulated_host_resolves_and_answers(self):
        supervisor = Supervisor(self, "snapshot")
        self.connect(supervisor)
        (write,) = supervisor.step("connected", socket=1)
        self.assertEqual(base64.b64decode(write["bytes"]), b"PING\n")
        close, reply = supervisor.step("data", socket=1, bytes=base64.b64encode(b"PONG").decode())
        self.assertEqual((close["type"], reply["token"]), ("close", "PONG"))

    def test_redis_port_of_localhost_leads_to_the_first_server(self):
        for host in ("localhost", "127.0.0.1"):
            self.assertEqual(Supervisor(self).begin(f"ping:{host}")[0]["host"], "n1")

    def test_connection_before_the_handshake_is_made_in_each_run(self):
        supervisor = Supervisor(self, "localhost")
        for text in ("first", "second"):
            supervisor.begin("boot-reply")
            self.assertIn({"type": "connect", "socket": 1, "host": "n1", "port": 6379}, supervisor.at_start)
            supervisor.step("connected", socket=1)
            data = base64.b64encode(text.encode()).decode()
            self.assertEqual(supervisor.step("data", socket=1, bytes=data)[-1]["token"], text)

    def test_later_and_concurrent_runs_can_bind_the_same_unix_name(self):
        folder = self.enterContext(tempfile.TemporaryDirectory())
        first, second = Supervisor(self, "snapshot"), Supervisor(self)
        for key in (f"bind:{folder}/own", f"bind:@{folder}"):
            self.assertEqual([one.token(key) for one in (first, second) * 2], ["bound"] * 4, key)
        self.assertEqual([first.token(f"bind-datagram:{folder}/own") for _ in range(2)], ["bound"] * 2)
        self.assertEqual(first.token(f"bind:{folder}/missing/own"), "ENOENT")
        self.assertEqual(os.listdir(folder), [])

    def test_failures_have_their_usual_errors(self):
        supervisor = Supervisor(self)
        self.connect(supervisor)
        (reply,) = supervisor.step("closed", socket=1, reason="refused")
        self.assertEqual(reply["token"], "ECONNREFUSED")

        self.connect(supervisor)
        supervisor.step("connected", socket=1)
        (reply,) = supervisor.step("closed", socket=1, reason="reset")
        self.assertEqual(reply["token"], "ECONNRESET")

        self.connect(supervisor)
        supervisor.step("connected", socket=1)
        self.assertEqual(supervisor.wait()[-1]["token"], "EAGAIN")
        self.assertEqual(supervisor.now // 1000, 2000)

    def test_other_use_is_dropped_or_an_error_and_sends_nothing(self):
        tcp = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        udp = self.enterContext(socket.socket(type=socket.SOCK_DGRAM))
        udp.bind(("127.0.0.1", 0))
        tcp_port, udp_port = tcp.getsockname()[1], udp.getsockname()[1]
        for key, text in [
            (f"tcp:{tcp_port}", f"connects to 127.0.0.1:{tcp_port}"),
            ("sendto:53", "asks the name server 127.0.0.1:53"),
            ("udp:53", "asks the name server 127.0.0.1:53"),
            ("unix", "connects to /run/x"),
            ("sendmmsg", "datagram to /run/x"),
            ("dns:short", "malformed DNS query of 5 bytes"),
            ("dns:label-is-too-long", "malformed DNS query of 17 bytes"),
            ("ping:redis.example.com", "looks up redis.example.com"),
            ("ping:redis", "connects to redis"),
        ]:
            message = Supervisor(self).begin(key)[-1]
            self.assertEqual(message["type"], "error", key)
            self.assertIn(text, message["message"])
        for key in f"sendto:{udp_port}", f"udp:{udp_port}":
            self.assertEqual(Supervisor(self).begin(key)[-1]["type"], "return", key)
        self.assertEqual(select.select([tcp, udp], [], [], 0)[0], [])
        self.assertEqual(Supervisor(self).token("ipv6"), "EAFNOSUPPORT")


class Platform(unittest.TestCase):
    def test_works_with_address_randomization(self):
        command = (DENY_CALL, "personality", str(errno.EPERM), RUNTIME, PROBE)
        tokens = [Supervisor(self, "snapshot", command=command).token("race") for _ in range(2)]
        self.assertEqual(tokens, [Supervisor(self, "snapshot").token("race")] * 2)

    def test_launch_script_may_announce_its_compiler(self):
        script = """printf '{"type":"%s"}\\n' compiling compiled >&3; exec "$0" """
        self.assertEqual(Supervisor(self, command=(RUNTIME, "sh", "-c", script, PROBE)).token("count"), "1")

    def test_native_asynchronous_io_is_refused(self):
        self.assertEqual(Supervisor(self).token("asynchronous-io"), "ENOSYS")

    def test_call_that_blocks_in_the_kernel_is_named(self):
        semaphore = LIBC.semget(0, 1, 0o600)
        self.addCleanup(LIBC.semctl, semaphore, 0, IPC_RMID)
        (error,) = Supervisor(self).begin(f"semaphore:{semaphore}")
        self.assertRegex(error["message"], rf'^the thread "waiter" of {re.escape(PROBE)} blocks in sem\w*op\(\)')

    def test_only_the_programs_own_shared_memory_is_removed(self):
        own, others = os.getpid() * 2, os.getpid() * 2 + 1
        segment = LIBC.shmget(others, 4096, IPC_CREAT | 0o600)
        self.addCleanup(LIBC.shmctl, segment, IPC_RMID, None)
        supervisor = Supervisor(self)
        self.assertEqual([supervisor.token(f"segment:{key}") for key in (own, others)], ["attached"] * 2)
        supervisor.step("stop")
        self.assertEqual([LIBC.shmget(key, 0, 0) for key in (own, others)], [-1, segment])

    @unittest.skipUnless(os.getuid() == 0, "all other tests already run as an ordinary user")
    def test_needs_no_root(self):
        folder = self.enterContext(tempfile.TemporaryDirectory())
        os.chmod(folder, 0o755)
        command = [shutil.copy(program, folder) for program in (RUNTIME, PROBE)]
        supervisor = Supervisor(self, "snapshot", command=command, user=NOBODY, cwd=folder)
        self.assertEqual(supervisor.token("old-thread"), "5")


class ProgramCase(unittest.TestCase):
    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory())).resolve()

    def command(self, key, **fields):
        """Returns the command that runs the experiment in two clients."""
        scenario = {
            "holdfast": 1,
            "name": "probe",
            "description": "Two clients take a lock that excludes nobody",
            "servers": {"n1": {}},
            "lock": {"driver": [PROBE, "snapshot"], "ttl": "10s"},
            "clients": {
                name: [{"acquire": key}, {"work": "1s"}, {"release": key}] for name in "AB"
            },
            "expect": {"a bug": "violated", "mutual-exclusion": "violated"},
            **fields,
        }
        (self.folder / "probe.json").write_text(json.dumps(scenario))
        return [PROGRAM, "run", "probe.json", "--allow-exec", "--seeds=2", "--jobs=2"]

    def run_program(self, command):
        return subprocess.run(command, cwd=self.folder, capture_output=True, text=True, timeout=TIMEOUT)

    def processes(self):
        """Returns the names of the live processes that work in the test's folder."""
        names = []
        for process in Path("/proc").glob("[0-9]*"):
            try:
                if (process / "cwd").readlink() == self.folder:
                    names.append((process / "comm").read_text())
            except OSError:
                pass
        return names

    def wait_until(self, condition):
        start = time.monotonic()
        while not condition() and (waited := time.monotonic() - start) < TIMEOUT:
            time.sleep(0.01 + waited / 10)  # Fast polling would take up an emulated processor.
        self.assertTrue(condition(), self.processes())


class Program(ProgramCase):
    def test_clients_and_restarts_come_from_different_boots(self):
        faults = [{"crash": "A", "at": "200ms", "restart_after": "100ms"}]
        result = self.run_program(self.command("boot-token", faults=faults))
        self.assertEqual(result.returncode, 0, result.stdout + result.stderr)
        reports = "".join(path.read_text() for path in self.folder.rglob("*.json"))
        self.assertEqual(len(set(re.findall(r"boot-\d+", reports))), 3)

    def test_refusal_names_the_cause_and_the_fix(self):
        for call, error, fix in [
            ("ptrace", errno.EPERM, "--cap-add SYS_PTRACE"),
            ("pidfd_getfd", errno.EPERM, "--cap-add SYS_PTRACE"),
            ("process_vm_writev", errno.EPERM, "--cap-add SYS_PTRACE"),
            ("pidfd_getfd", errno.ENOSYS, "Linux 5.6"),
        ]:
            result = self.run_program([DENY_CALL, call, str(error), *self.command("race")])
            self.assertEqual(result.returncode, 3, result.stderr)
            for text in (f"cannot use {call}", fix, "--world live"):
                self.assertIn(text, " ".join(result.stderr.split()))

    def test_driver_never_runs_outside_the_runtime(self):
        tcp = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        port = tcp.getsockname()[1]
        code = f"import socket as s; s.socket().connect(('127.0.0.1', {port}))"
        send = [sys.executable, "-c", code]
        (self.folder / "sends.py").write_text(f"import subprocess; subprocess.run({send})")
        for driver in ("sends.py", send):
            result = self.run_program(self.command("race", lock={"driver": driver}))
            self.assertEqual(result.returncode, 3, result.stderr)
            self.assertIn(f"127.0.0.1:{port}", result.stderr)
        self.assertEqual(select.select([tcp], [], [], 0)[0], [])

    def test_python_values_that_are_drawn_on_import_differ_between_clients(self):
        (self.folder / "draws.py").write_text(PYTHON_DRIVER)
        result = self.run_program(self.command("job", lock={"driver": "draws.py"}))
        self.assertEqual(result.returncode, 0, result.stdout + result.stderr)
        reports = "".join(path.read_text() for path in self.folder.rglob("*.json"))
        tokens = set(re.findall(r"drawn (\S+) (\S+) (\S+) (\d+)", reports))
        self.assertEqual([len(set(column)) for column in zip(*tokens)], [2] * 4, tokens)

    def test_python_generator_keeps_a_fixed_seed(self):
        token = "def connect(config): return lambda _: Lease(int, f'seeded {random.random()}')"
        (self.folder / "seeds.py").write_text(f"{PYTHON_DRIVER}random.seed(42)\n{token}")
        self.run_program(self.command("job", lock={"driver": "seeds.py"}))
        reports = "".join(path.read_text() for path in self.folder.rglob("*.json"))
        self.assertEqual(len(set(re.findall(r"seeded 0\.\d+", reports))), 1)


@pytest.mark.live
class RealTime(ProgramCase):
    def test_driver_that_uses_localhost_does_not_run_live(self):
        (self.folder / "local.py").write_text(
            PYTHON_DRIVER + "def Lease(*_): socket.create_connection(('localhost', 6379))")
        command = self.command("job", lock={"driver": "local.py"}, worlds=["sim", "live"])
        result = self.run_program([*command[:4], "--world=live"])
        self.assertEqual(result.returncode, 2, result.stderr)
        self.assertIn("only a simulation redirects", result.stderr)

    def test_interrupt_ends_a_handshake_and_a_run_that_hang(self):
        # Without the interrupt, the driver's time limit would give the exit code 3.
        never_replies = ["sh", "-c", ">hanging; while :; do :; done"]
        for driver, key, more in [
            (never_replies, "race", {}),
            (never_replies, "race", {"worlds": ["live"]}),
            ([PROBE, "snapshot"], "hang", {}),
        ]:
            run = self.command(key, lock={"driver": driver}, **more)
            commands = [run + ["--world=live"]] if more else [run, [PROGRAM, "test", run[2]]]
            for command in commands:
                (self.folder / "hanging").unlink(missing_ok=True)
                with subprocess.Popen(command, cwd=self.folder, stdout=subprocess.DEVNULL) as child:
                    self.wait_until((self.folder / "hanging").exists)
                    child.send_signal(signal.SIGINT)
                self.assertEqual(child.returncode, 130, command)
                self.wait_until(lambda: not self.processes())

    def test_time_budget_ends_the_run_in_progress(self):
        self.command("hang")
        result = self.run_program([PROGRAM, "test", "probe.json", "--budget=1s"])
        self.assertEqual(result.returncode, 1, result.stderr)
        self.assertIn("one run take longer than --budget", result.stderr)

        (self.folder / "spins.py").write_text(PYTHON_DRIVER + "def Lease(*_):\n  while True: pass")
        lock = {"servers": {"n1": {}}, "lock": {"driver": "spins.py"}}
        (self.folder / "spins.json").write_text(json.dumps(lock))
        result = self.run_program([PROGRAM, "test", "spins.json", "--budget=1s"])
        self.assertEqual(result.returncode, 1, result.stderr)
        self.assertIn("one run take longer than --budget", result.stderr)

    def test_killed_holdfast_leaves_no_process(self):
        with subprocess.Popen(self.command("hang"), cwd=self.folder) as holdfast:
            try:
                self.wait_until((self.folder / "hanging").exists)
            finally:
                holdfast.kill()
        self.wait_until(lambda: not self.processes())
