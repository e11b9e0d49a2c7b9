"""Runs snippets under the deterministic runtime."""

import ast
import base64
import sysconfig
import textwrap

from driver_process import DriverTest

# The key of an acquire is the body of a function, and the token is its result.
EVALUATOR = """
import _socket, _thread, asyncio, concurrent.futures, datetime, os, queue, random, secrets
import select, selectors, signal, socket, ssl, subprocess, sys, threading, time, uuid
from holdfast_driver import Description, Lease

def describe(config):
    return Description(claim="none")

def connect(config):
    def acquire(request):
        exec(request.key, globals())
        return Lease(release=print, token=repr(snippet()))
    return acquire
"""


class RuntimeTest(DriverTest):
    driver = None

    def load(self, prelude="", **environment):
        self.driver = self.launch(EVALUATOR + prelude, **environment)
        return self.driver.hello("sim")

    def begin(self, body, seed=1):
        if not self.driver:
            self.load()
        self.driver.now = 0
        started = self.driver.step("start", client="A", nodes=[], seed=seed)
        self.assertEqual(started, [{"type": "started"}])
        code = "def snippet():\n" + textwrap.indent(textwrap.dedent(body), " ")
        return self.driver.step("acquire", id=1, key=code, ttl_ms=1, wait_ms=0)

    def result(self, messages):
        self.assertEqual(self.driver.step("stop"), [])
        return messages[-1].get("error") or ast.literal_eval(messages[-1]["token"])

    def advance(self):
        self.driver.now = max(self.driver.now, self.driver.next)
        return self.driver.step("timer")

    def evaluate(self, body, seed=1):
        messages = self.begin(body, seed)
        while not messages:
            messages = self.advance()
        return self.result(messages)


class Time(RuntimeTest):
    def test_all_clocks_follow_the_steps(self):
        body = """
            time.sleep(3600)
            class Stored:
                clock = time.monotonic
            return (Stored().clock(), time.time(), time.perf_counter_ns(), time.strftime("%H:%M"),
                    str(datetime.datetime.now()), str(datetime.date.today()))"""
        expected = (3600, 1700003600, 3600e9, "23:13", "2023-11-14 23:13:20", "2023-11-14")
        self.assertEqual(self.evaluate(body), expected)

    def test_yielding_lets_a_millisecond_pass(self):
        self.assertEqual(self.evaluate("time.sleep(0); return time.monotonic()"), 0.001)

    def test_sleep_ends_late_after_a_pause(self):
        self.begin("time.sleep(1); return time.monotonic()")
        self.driver.now = 15_000_000
        self.assertEqual(self.result(self.advance()), 15)


class Isolation(RuntimeTest):
    def test_killed_run_is_not_a_library_crash(self):
        self.assert_message(self.begin("signal.raise_signal(9)")[0], "error", "signal 9")

    def test_run_ends_with_its_parent(self):
        self.begin("time.sleep(1)")
        self.driver.process.kill()
        self.assertRaises(ValueError, self.driver.receive)  # The end of the stream is not JSON.

    def assert_depends_only_on_seed(self, body):
        first, other, again = (self.evaluate(body, seed) for seed in (1, 2, 1))
        self.assertIsInstance(first, tuple)
        self.assertEqual(first, again)
        for one, two in zip(first, other):
            self.assertNotEqual(one, two)
        return first

    def test_randomness_depends_only_on_the_seed(self):
        body = """return (random.random(), random.Random().random(), os.urandom(8), os.getpid(),
            secrets.token_hex(), uuid.uuid1().hex, uuid.uuid4().hex, hash(str(random.random())))"""
        first = self.assert_depends_only_on_seed(body)
        self.load()
        self.assertEqual(self.evaluate(body), first)

    def test_tokens_created_on_import_differ_between_clients(self):
        base = str(self.folder / "user")
        site = sysconfig.get_path("purelib", "posix_user", {"userbase": base})
        self.write(f"{site}/installed.py", "import random; ID = random.randrange(1 << 60)")
        self.write(f"{site}/dependent.py", "from installed import ID")
        self.write("own.py", "import uuid; ID = uuid.uuid4().hex")
        self.load("import own, installed, dependent; ID = os.getpid()", PYTHONUSERBASE=base)
        self.assert_depends_only_on_seed("return own.ID, installed.ID, dependent.ID, ID")

    def test_state_does_not_reach_the_next_run(self):
        body = "os.runs = getattr(os, 'runs', 0) + 1; return os.runs"
        self.assertEqual([self.evaluate(body), self.evaluate(body)], [1, 1])

    def test_process_is_reusable_after_a_crash(self):
        for body, text in [
            ("sys.exit(4)", "SystemExit: 4"),
            ("os._exit(0)", "SystemExit: 0"),
            ("import posix; posix._exit(5)", "status 5"),
            ("threading.Thread(target=_thread.interrupt_main).start()", "KeyboardInterrupt"),
        ]:
            self.assert_message(self.begin(body)[0], "crash", text)
            self.assertEqual(self.driver.step("stop"), [])
        self.assertEqual(self.evaluate("return 1"), 1)

    def test_exits_when_holdfast_disconnects_during_a_run(self):
        self.begin("time.sleep(1)")
        self.driver.disconnect()
        self.driver.process.wait(120)


class Threads(RuntimeTest):
    def test_seed_chooses_the_order(self):
        body = """
            order = []
            for number in range(4):
                threading.Timer(1, order.append, [number]).start()
            time.sleep(2)
            return tuple(order)"""
        orders = [self.evaluate(body, seed) for seed in range(6)]
        self.assertGreater(len(set(orders)), 2)
        self.assertEqual(orders, [self.evaluate(body, seed) for seed in range(6)])

    def test_locks_and_locals_are_per_thread(self):
        body = """
            lock, local = threading.RLock(), threading.local()
            def work(number):
                local.number = number
                with lock, lock:
                    time.sleep(1)
                return local.number
            with concurrent.futures.ThreadPoolExecutor(3) as pool:
                return list(pool.map(work, range(3))), time.monotonic()"""
        self.assertEqual(self.evaluate(body), ([0, 1, 2], 3))

    def test_waits_time_out_in_simulated_time(self):
        body = """
            thread = threading.Thread(target=threading.Event().wait)
            thread.start()
            thread.join(1)
            threading.Semaphore(0).acquire(timeout=2)
            try:
                queue.Queue().get(timeout=4)
            except queue.Empty:
                return thread.is_alive(), time.monotonic()"""
        self.assertEqual(self.evaluate(body), (True, 7))

    def test_uncaught_error_ends_only_its_thread(self):
        body = "t = threading.Thread(target=lambda: 1 / 0); t.start(); return t.is_alive()"
        self.assertIs(self.evaluate(body), False)

    def test_thread_started_on_import_runs_once(self):
        self.load("os.ticks = []; threading.Timer(1, lambda: os.ticks.append(1)).start()")
        self.assertEqual(self.evaluate("time.sleep(2); return os.ticks"), [1])


class Sockets(RuntimeTest):
    def connect(self, body):
        messages = self.begin("s = socket.create_connection(('n1', 6379), 2); " + body)
        self.assertEqual(messages, [dict(type="connect", socket=1, host="n1", port=6379)])
        return self.driver.step("connected", socket=1)

    def deliver(self, data):
        return self.driver.step("data", socket=1, bytes=base64.b64encode(data).decode())

    def test_split_reply_is_joined_and_dropped_socket_is_closed(self):
        sent = self.connect("s.sendall(b'\\xff'); return s.makefile('rb').readline()")
        self.assertEqual(sent, [dict(type="write", socket=1, bytes="/w==")])
        self.assertEqual(self.deliver(b"+O"), [])
        messages = self.deliver(b"K\r\n")
        self.assertEqual(messages[0], dict(type="close", socket=1))
        self.assertEqual(self.result(messages), b"+OK\r\n")

    def test_failures_raise_the_usual_errors(self):
        self.begin("socket.create_connection(('n1', 1))")
        refused = self.driver.step("closed", socket=1, reason="refused")
        self.assertIn("ConnectionRefusedError", self.result(refused))
        self.connect("s.recv(1)")
        reset = self.driver.step("closed", socket=1, reason="reset")
        self.assertIn("ConnectionResetError", self.result(reset))
        self.connect("s.recv(1)")
        self.assertEqual(self.driver.next, 2_000_000)
        self.assertIn("TimeoutError", self.result(self.advance()))
        self.assertIn("BlockingIOError", self.result(self.connect("s.settimeout(0); s.recv(1)")))

    def test_reply_that_arrived_during_a_pause_is_not_a_timeout(self):
        self.connect("return s.recv(1)")
        self.driver.now = 15_000_000
        self.assertEqual(self.driver.step("closed", socket=2, reason="reset"), [])
        self.assertEqual(self.result(self.deliver(b"x")), b"x")

    def test_polling_waits_for_data(self):
        for body in [
            "return len(select.select([s], [], [])[0])",
            "p = select.poll(); p.register(s, select.POLLIN); return len(p.poll())",
            "p = selectors.DefaultSelector(); p.register(s, 1); return len(p.select())",
        ]:
            self.assertEqual(self.connect(body), [])
            self.assertEqual(self.result(self.deliver(b"x")), 1)


class Escapes(RuntimeTest):
    def test_library_cannot_catch_an_escape(self):
        for statement, text in [
            ("asyncio.run(asyncio.sleep(1))", "asyncio is not supported"),
            ("ssl.SSLContext().wrap_socket(socket.socket())", "TLS is not supported"),
            ("subprocess.run('true')", "subprocess.Popen"),
            ("_socket.socket()", "real I/O"),
            ("socket.socket().bind(('', 0))", "socket.bind"),
            ("socket.socket(socket.AF_UNIX)", "TCP"),
            ("open(__file__, 'a')", "writing"),
            ("open('/dev/urandom')", "reading /dev/urandom"),
            ("select.select([0], [], [])", "file descriptor 0"),
            ("signal.alarm(1)", "signal timer"),
        ]:
            with self.subTest(statement):
                self.load()
                messages = self.begin(f"try: {statement}\nexcept BaseException: pass")
                self.assert_message(messages[0], "error", text)

    def test_driver_is_left_to_the_system_call_runtime(self):
        for prelude, worlds in [
            ("asyncio.new_event_loop()", ["live"]),
            ("def connect(config): return lambda request: asyncio.sleep(1)", ["live"]),
            (
                "def connect(config): return lambda request, kept={object(), object()}: None",
                ["live"],
            ),
            ("def describe(config): return Description('none', system_runtime=True)", ["live"]),
            (
                "def connect(config): return lambda request, kept={'a', object()}: None",
                ["sim", "live"],
            ),
        ]:
            self.assertEqual(self.load(prelude)["worlds"], worlds, prelude)

    def test_connecting_on_import_is_an_error(self):
        self.assert_message(self.load("socket.create_connection(('n1', 1))"), "error", "connect()")
