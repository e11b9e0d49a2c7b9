"""Tests the handshake and the calls of each language's host."""

import contextlib

from driver_process import DriverTest


class HostContract:
    """The behaviour of every host. The key of an acquire selects what the test driver does.

    The driver's connect fails as often as its option "failures" says.
    """

    def start(self, source=None, **hello):
        self.driver = self.launch(source or self.SOURCE, self.NAME)
        self.assertEqual(self.driver.hello(**hello)["type"], "hello")
        nodes = [dict(host="h", port=1)]
        reply = self.driver.request("start", client="A", callers=2, seed=1, nodes=nodes)
        self.assertEqual(reply, {"type": "started"})

    def send_acquire(self, key, **fields):
        call = dict(id=1, key=key, mode="write", ttl_ms=2000, wait_ms=0)
        self.driver.send("acquire", **{**call, **fields})

    def acquire(self, key, **fields):
        self.send_acquire(key, **fields)
        return self.driver.receive()

    def test_calls_reach_the_lease(self):
        self.start()
        reply = self.acquire("free")
        self.assertEqual((reply["id"], reply["ok"], reply["token"]), (1, True, "free"))
        self.assertAlmostEqual(reply["valid_ms"], 2000, delta=1000)
        self.assertFalse(self.driver.request("extend", id=2, lock=1, ttl_ms=3000)["ok"])
        self.assertNotIn("ok", self.driver.request("held", id=4, lock=1))
        self.assertTrue(self.driver.request("release", id=5, lock=1)["ok"])
        self.driver.disconnect()
        self.driver.process.wait(120)

    def test_caller_may_nest_keys_repeat_calls_and_abandon_a_lease(self):
        self.start()
        for number, key in enumerate(("outer", "outer", "inner"), 1):
            self.assertEqual(self.acquire(key, id=number)["token"], key)
        for number, kind in enumerate(("held", "extend") * 2, 4):
            reply = self.driver.request(kind, id=number, lock=2, ttl_ms=2000)
            self.assertEqual((reply["type"], reply["id"]), ("return", number))
        for number, lock in ((8, 3), (9, 2)):
            self.assertTrue(self.driver.request("release", id=number, lock=lock)["ok"])

    def test_library_error_fails_the_call(self):
        self.start()
        self.assertFalse(self.acquire("taken")["ok"])
        self.assertIn("server is down", self.acquire("throws")["error"])

    def test_granted_lease_is_not_turned_into_a_failed_call(self):
        self.start()
        self.assert_message(self.acquire("fails-after-grant"), "error", "too late")

    def test_connect_is_called_again_after_it_failed(self):
        self.start(options={"failures": 2})
        replies = [self.acquire("free", id=number) for number in (1, 2, 3)]
        self.assertIn("refused", replies[0]["error"])
        self.assertTrue(replies[2]["ok"])

    def test_undeclared_features_are_not_declared_for_the_driver(self):
        reply = self.launch(self.SOURCE, self.NAME).hello(watchdog=True, node_count=3)
        for feature in ("watchdog", "multiple_nodes", "sentinel"):
            self.assertFalse(reply.get(feature), feature)

    def test_option_of_the_wrong_type_is_rejected(self):
        reply = self.launch(self.SOURCE, self.NAME).hello(options={"failures": "1s"})
        self.assert_message(reply, "unsupported", "1s")


class Callbacks:
    """The behaviour of the hosts that have `cancel` and `lost`."""

    def cancel(self, key, **fields):
        """Cancels an acquire that waits. The driver shows that by losing an earlier lease."""
        self.start()
        self.acquire("free", id=7)
        self.send_acquire(key, **fields)
        self.assertEqual(self.driver.receive()["type"], "lost")
        return self.driver.request("cancel", id=1)

    def test_cancel_ends_a_wait(self):
        self.assertFalse(self.cancel("waits")["ok"])

    def test_lease_that_is_granted_despite_a_cancel_is_reported(self):
        self.assertEqual(self.cancel("outlasts-cancel")["token"], "outlasts-cancel")
        self.assertTrue(self.driver.request("release", id=2, lock=1)["ok"])

    def test_early_loss_follows_the_return(self):
        self.start()
        self.assertTrue(self.acquire("lost")["ok"])
        self.assertEqual(self.driver.receive()["type"], "lost")


class CancelledHolders:
    """The behaviour of the hosts in which a lock can tell that its holder was cancelled."""

    def test_cancel_reaches_only_the_holder_that_it_names(self):
        self.start()
        for number in (1, 2):
            self.acquire("minds-cancel", id=number)
        self.driver.send("cancel", id=1)
        self.assertTrue(self.driver.request("release", id=3, lock=2, throws=True)["ok"])
        reply = self.driver.request("release", id=4, lock=1, throws=True, cancelled=True)
        self.assertFalse(reply["ok"])


class BackgroundErrors:
    """The behaviour of the hosts that tell a bug in background work from a missing module."""

    def report_of(self, key):
        """Returns the message that is not the `return` of the acquire. Either may come first."""
        reply = self.acquire(key)
        if reply["type"] == "return":
            return self.driver.receive()
        if reply["type"] == "uncaught":
            self.assertEqual(self.driver.receive()["type"], "return")
        return reply

    def test_bug_in_background_work_of_the_driver_file_is_a_finding(self):
        self.start()
        self.assert_message(self.report_of("background-bug"), *self.BACKGROUND_BUG)
        if self.BACKGROUND_BUG[0] == "uncaught":
            self.assertTrue(self.driver.request("release", id=2, lock=1)["ok"])

    def test_missing_module_in_background_work_fails_the_driver(self):
        self.start()
        self.assert_message(self.report_of("background-import"), "error", "absent")


class Interpreted:
    """The behaviour of the hosts without a compiler."""

    def test_typo_fails_the_driver(self):
        for caller in (0, 1):
            self.start()
            self.assert_message(self.acquire("typo", caller=caller), "error", "misspelled")

    def test_binary_token_is_hexadecimal(self):
        self.start()
        self.assertEqual(self.acquire("binary")["token"], "ff")

    def test_empty_file_is_not_a_driver(self):
        self.assert_message(self.launch("", self.NAME).hello(), "error", "must")


class Elections:
    """The behaviour of the hosts that have elections.

    The candidate for "free" gains at once, and that for "late" only while it stops. Starting
    "depose" ends the term of "free", and starting "restore" begins another. Each stop function
    throws the keys of all candidates so far.
    """

    def start_election(self):
        self.start(self.ELECTION, watchdog=True)

    def assert_loses(self, lock):
        self.assertEqual(self.acquire("depose", id=90), dict(type="lost", lock=lock))
        self.assertTrue(self.driver.receive()["ok"])

    def test_election_declares_its_promises(self):
        reply = self.launch(self.ELECTION, self.NAME).hello(watchdog=True)
        expected = dict(election=True, claim="until_lost", wait="limited", callers=False)
        expected.update(cancel=False, extend=False, reentrant=False)
        self.assertEqual({name: reply[name] for name in expected}, expected)

    def test_election_needs_a_watchdog(self):
        reply = self.launch(self.ELECTION, self.NAME).hello()
        self.assert_message(reply, "unsupported", 'set "watchdog": true')

    def test_candidate_outlives_its_term_but_not_its_release(self):
        self.start_election()
        self.assertTrue(self.acquire("free")["ok"])
        self.assertTrue(self.driver.request("held", id=2, lock=1)["ok"])
        self.assert_loses(1)

        self.assertTrue(self.acquire("restore", id=3)["ok"])
        self.assertFalse(self.driver.request("held", id=4, lock=1)["ok"])
        self.assertTrue(self.acquire("free", id=5)["ok"])
        reply = self.driver.request("release", id=6, lock=5)
        self.assertRegex(reply["error"], "stopped free after free,depose,restore$")

        self.assertTrue(self.acquire("free", id=7)["ok"])
        self.assertRegex(self.driver.request("release", id=8, lock=7)["error"], "restore,free$")

    def test_candidate_that_is_not_elected_again_is_stopped(self):
        self.start_election()
        self.acquire("free")
        self.assert_loses(1)
        self.assertIn("stopped free", self.acquire("free", id=2, ttl_ms=20)["error"])

    def test_wait_of_zero_leaves_time_for_an_attempt(self):
        self.start_election()
        self.assertTrue(self.acquire("slow", ttl_ms=60000, wait_ms=0)["ok"])

    def test_gain_during_the_stop_is_no_grant(self):
        self.start_election()
        for number in (1, 2):
            reply = self.acquire("late", id=number, ttl_ms=20)
            self.assertEqual(reply, dict(type="return", id=number, ok=False))

    def test_campaign_must_return_its_stop_function(self):
        self.start_election()
        self.assert_message(self.acquire("no-stop"), "error", "stop function")


class PythonHost(HostContract, Callbacks, BackgroundErrors, Interpreted, Elections, DriverTest):
    NAME = "driver.py"
    BACKGROUND_BUG = "uncaught", "NameError: name 'misspelled'"
    SOURCE = """
        import _thread, asyncio, contextlib, threading, time
        from holdfast_driver import Cancelled, Description, Lease

        requests, connects = [], []

        def describe(config):
            return Description(claim="deadline", extend=True, options={"failures": int})

        def fail(text):
            raise OSError(text)

        def lease(key, remaining=lambda: 2):
            token = b"\\xff" if key == "binary" else key.encode()
            return Lease(lambda: None, token, extend=lambda ttl: False, remaining=remaining)

        def wait():
            requests[0].on_lost()
            while True: time.sleep(0.01)

        async def wait_in_task(key):
            try:
                requests[0].on_lost()
                await asyncio.sleep(1000)
            except asyncio.CancelledError:
                await asyncio.sleep(0.01)
                if key == "task-waits": raise
            return lease(key)

        def in_thread(work):
            thread = threading.Thread(target=work)
            thread.start()
            thread.join()

        def throw(error):
            raise error

        async def start_task(is_awaited):
            async def renew(): misspelled()
            task = asyncio.create_task(renew())
            if is_awaited: await asyncio.gather(task, return_exceptions=True)
            del task
            await asyncio.sleep(0.01)
            return lease("")

        async def enter_stack():
            async def leave(kind, error, traceback):
                if kind is asyncio.CancelledError: requests[0].on_lost()
                raise error
            stack = contextlib.AsyncExitStack()
            stack.push_async_exit(leave)
            return Lease(stack.aclose, remaining=lambda: 2)

        def acquire(request):
            requests.append(request)
            match request.key:
                case "taken": return None
                case "throws": fail("server is down")
                case "typo": misspelled()
                case "fails-after-grant": return lease("", lambda: fail("too late"))
                case "waits": wait()
                case "outlasts-cancel":
                    with contextlib.suppress(Cancelled): wait()
                case "task-waits" | "task-outlasts-cancel": return wait_in_task(request.key)
                case "lost": request.on_lost()
                case "interrupt": threading.Timer(0.05, _thread.interrupt_main).start()
                case "background-bug": in_thread(lambda: misspelled())
                case "background-import": in_thread(lambda: __import__("absent"))
                case "thread-exits": in_thread(lambda: throw(SystemExit(1)))
                case "thread-is-cancelled": in_thread(lambda: throw(asyncio.CancelledError()))
                case "async-with": return enter_stack()
                case "task-fails": return start_task(False)
                case "task-of-own-loop-fails": asyncio.run(start_task(False))
                case "awaited-task-fails": return start_task(True)
            return lease(request.key)

        def connect(config):
            connects.append(config)
            if len(connects) <= config.options.get("failures", 0): fail("refused")
            return acquire
        """
    ELECTION = """
        import asyncio
        from holdfast_driver import Description

        started, reports = [], {}

        async def campaign(key, on_gain, on_loss):
            started.append(key)
            reports[key] = on_gain, on_loss
            match key:
                case "no-stop": return None
                case "late": return on_gain
                case "slow": asyncio.get_running_loop().call_later(0.05, on_gain)
                case "depose": reports["free"][1](), reports["free"][1]()
                case "restore": reports["free"][0]()
            if key != "slow": on_gain()

            async def stop():
                on_loss()
                raise OSError(f"stopped {key} after {','.join(started)}")
            return stop

        describe = lambda config: Description(election=True, extend=True)
        connect = lambda config: campaign
        """

    def test_cancel_reaches_each_caller_and_its_task(self):
        for caller in (0, 1):
            for key in ("waits", "task-waits"):
                self.assertEqual(
                    self.cancel(key, caller=caller), dict(type="return", id=1, ok=False)
                )
            for key in ("outlasts-cancel", "task-outlasts-cancel"):
                self.assertEqual(self.cancel(key, caller=caller)["token"], key)

    def test_async_with_of_a_cancelled_holder_ends_with_cancelled_error(self):
        """The driver shows that error by losing its first lease."""
        self.start()
        for number, key in enumerate(("free", "async-with", "async-with"), 1):
            self.acquire(key, id=number)
        self.assertTrue(self.driver.request("release", id=4, lock=2, throws=True)["ok"])
        reply = self.driver.request("release", id=5, lock=3, throws=True, cancelled=True)
        self.assertEqual(reply["type"], "lost")
        self.assertTrue(self.driver.receive()["ok"])
        self.assertTrue(self.acquire("async-with", id=6)["ok"])

    def test_interrupt_is_a_crash(self):
        self.start()
        self.assert_message(self.report_of("interrupt"), "crash", "KeyboardInterrupt")

    def test_error_of_a_task_that_nobody_awaits_is_uncaught(self):
        self.start()
        for key in ("task-fails", "task-of-own-loop-fails"):
            self.assert_message(self.report_of(key), *self.BACKGROUND_BUG)

    def test_exit_cancellation_and_awaited_error_are_not_uncaught(self):
        self.start()
        for key in ("thread-exits", "thread-is-cancelled", "awaited-task-fails"):
            self.assertEqual(self.acquire(key)["type"], "return", key)

    def test_missing_package_names_the_fix(self):
        self.assert_message(self.launch("import absent").hello(), "error", "PYTHONPATH")


class NodeHost(
    HostContract, Callbacks, CancelledHolders, BackgroundErrors, Interpreted, Elections, DriverTest
):
    NAME = "driver.js"
    BACKGROUND_BUG = "crash", "TypeError: Cannot read"
    SOURCE = """
        const { once } = require("node:events");
        const requests = [];
        let connects = 0;
        const fail = (text) => { throw new Error(text); };

        async function acquire(request) {
          const { key, signal } = request;
          requests.push(request);
          if (key === "taken") return null;
          if (key === "throws") fail("server is down");
          if (key === "typo") misspelled();
          if (key === "rejects-elsewhere") await new Promise(() => Promise.reject(new Error("x")));
          if (key === "background-bug") setTimeout(() => null.x);
          if (key === "background-import") setTimeout(() => require("absent"));
          if (key === "lost") request.onLost();
          if (key === "waits" || key === "outlasts-cancel") {
            requests[0].onLost();
            await once(signal, "abort");
            if (key === "waits") return null;
          }
          return {
            token: key === "binary" ? Buffer.of(255) : key, extend: () => false,
            release: () => !(key === "minds-cancel" && signal.aborted),
            expiresAt: () => (key === "fails-after-grant" ? fail("too late") : Date.now() + 2000),
          };
        }

        exports.describe = () => ({ claim: "deadline", extend: true, packages: ["redlock-5"],
                                    options: { failures: "number" } });
        exports.connect = ({ options }) =>
          (connects++ < options.failures ? fail("refused") : acquire);
        """
    ELECTION = """
        const started = [], reports = {};

        async function campaign({ key, onGain, onLoss }) {
          started.push(key);
          reports[key] = { onGain, onLoss };
          if (key === "no-stop") return;
          if (key === "late") return onGain;
          if (key === "depose") reports.free.onLoss(), reports.free.onLoss();
          if (key === "restore") reports.free.onGain();
          key === "slow" ? setTimeout(onGain, 50) : onGain();
          return async () => {
            onLoss();
            throw new Error(`stopped ${key} after ${started}`);
          };
        }

        exports.describe = () => ({ election: true, extend: true });
        exports.connect = () => campaign;
        """

    def test_aliased_package_has_its_real_name_and_version(self):
        reply = self.launch(self.SOURCE, self.NAME).hello()
        self.assertEqual(reply["versions"], {"redlock": "5.0.0-beta.2"})

    def test_file_that_cannot_be_loaded_names_the_fix(self):
        for source, text in [
            ("require('./missing')", "module './missing'"),
            ("await Promise.reject(new Error('no settings'))", "no settings"),
            ("import './missing'", "Could not resolve"),
        ]:
            self.assert_message(self.launch(source, self.NAME).hello(), "error", text)

    def test_unhandled_rejection_is_a_crash(self):
        self.start()
        self.assert_message(self.acquire("rejects-elsewhere"), "crash", "x")

    def test_mistake_in_connect_fails_the_driver(self):
        for mistake, text in [("null.x", "Cannot read properties of null"), ("typo()", "typo")]:
            self.start(self.SOURCE + f"exports.connect = async () => {mistake};")
            self.assert_message(self.driver.receive(), "error", text)

    def test_es_modules_and_typescript_can_be_imported(self):
        self.write("package.json", '{ "type": "module" }')
        self.write(
            "src/typed.ts", "export default 1 as number; export const { url } = import.meta;"
        )
        self.write("src/common.cjs", "module.exports = 2;")
        self.write("node_modules/esm/package.json", '{ "exports": { "import": "./main.mjs" } }')
        self.write("node_modules/esm/main.mjs", "export default 3;")
        self.start(self.SOURCE)  # CommonJS still works in such a project.
        self.start(
            """import one, { url } from "./src/typed.js";
            import two from "./src/common.cjs";
            export const module = await 0, require = 0;
            export const describe = () => ({ claim: "none" });
            export const connect = () => async () =>
              ({ token: [one, two, (await import("esm")).default, url].join(), release() {} });"""
        )
        self.assertRegex(self.acquire("")["token"], r"^1,2,3,file:.*src/typed\.ts$")

    def test_only_decorator_metadata_needs_typescript(self):
        source = "@((type) => type) class Lock {}; export const connect = () => new Lock();"
        options = '{"compilerOptions": {"experimentalDecorators": true, %s}}'
        self.write("tsconfig.json", options % "")
        self.write("lock.ts", source)
        driver = "export * from './lock';"
        self.start(driver)
        self.write("tsconfig.json", options % '"emitDecoratorMetadata": true')
        self.assert_message(self.launch(driver, self.NAME).hello(), "error", "npm install")


class PhpHost(HostContract, Interpreted, DriverTest):
    NAME = "driver.php"
    SOURCE = r"""<?php
        $acquire = fn ($key, $ttl) => match ($key) {
            'taken' => null,
            'throws' => throw new Exception('server is down'),
            'typo' => misspelled(),
            default => new Holdfast\Lease(
                token: $key === 'binary' ? "\xff" : $key,
                release: fn () => null, extend: fn () => false,
                remaining: fn () => $key === 'fails-after-grant'
                    ? throw new Exception('too late') : $ttl
            ),
        };
        return new Holdfast\Driver(claim: 'deadline', extend: true, options: ['failures'],
            connect: function ($host, $port, $options) use ($acquire) {
                static $connects = 0;
                return $connects++ < ($options['failures'] ?? 0)
                    ? throw new Exception('refused') : $acquire;
            });
        """

    def test_destructor_that_throws_fails_only_the_call(self):
        self.start(
            r"""<?php
            ini_set('zend.exception_ignore_args', '0');
            class Guard { function __destruct() { throw new Exception('cannot release'); } }
            function fail($inTrace) { throw new Exception('server is down'); }
            return new Holdfast\Driver(connect: function () {
                $guards = [new Guard(), new Guard()];
                return fn ($key) => $guards && $key === 'free'
                    ? new Holdfast\Lease(release: fn () => fail(null)) : fail(new Guard());
            });"""
        )
        self.assertIn("server is down", self.acquire("throws")["error"])
        self.assertTrue(self.acquire("free")["ok"])
        self.assertIn("server is down", self.driver.request("release", id=2, lock=1)["error"])
        self.assertTrue(self.acquire("free", id=3)["ok"])

    def test_working_directory_cannot_replace_a_library(self):
        library = "Symfony/Component/Lock/autoload.php"
        self.write(f"untrusted/{library}", "<?php throw new Error('executed');")
        with contextlib.chdir(self.folder / "untrusted"):
            driver = self.launch(f"<?php require '{library}'; ?>{self.SOURCE}", self.NAME)
        self.assertEqual(driver.hello()["type"], "hello")


class GoHost(HostContract, Callbacks, CancelledHolders, DriverTest):
    NAME = "driver.go"
    SOURCE = """
        package main

        import ("context"; "errors"; "time")

        var failures int
        var requests []Request

        func describe(config *Config) Description {
            failures = Option(config, "failures", 0)
            return Description{Claim: "deadline", Extend: true, Cancel: true}
        }

        func acquire(ctx context.Context, request Request) (*Lease, error) {
            requests = append(requests, request)
            lease := &Lease{Token: request.Key,
                Release: func() (bool, error) { return true, nil },
                Extend: func() (bool, error) { return false, nil },
                ExpiresAt: func() time.Time { return time.Now().Add(request.TTL) }}
            switch request.Key {
            case "taken": return nil, nil
            case "throws": return nil, errors.New("server is down")
            case "fails-after-grant": return lease, errors.New("too late")
            case "lost": request.OnLost()
            case "minds-cancel": lease.Release = func() (bool, error) { return true, ctx.Err() }
            case "waits", "outlasts-cancel":
                requests[0].OnLost()
                if <-ctx.Done(); request.Key == "waits" { return nil, ctx.Err() }
            }
            return lease, nil
        }

        func connect(*Config, []Node) (Acquire, error) {
            if failures--; failures >= 0 { return nil, errors.New("refused") }
            return acquire, nil
        }
        """


class GoCallbackLock(DriverTest):
    """Each grant has the results of the earlier bodies as its token."""

    NAME = "driver.go"
    SOURCE = """
        package main

        import ("context"; "errors"; "fmt")

        var results []error

        func withLock(ctx context.Context, key string, body func(context.Context) error) error {
            switch key {
            case "taken": return nil
            case "throws": return errors.New("server is down")
            case "panics": panic("broken")
            }
            err := body(ctx)
            results = append(results, err)
            if key == "unlock-fails" { return errors.New("not the owner") }
            return err
        }

        func connect(*Config, []Node) (Acquire, error) {
            return func(ctx context.Context, request Request) (*Lease, error) {
                lease, err := request.Hold(func(body func(context.Context) error) error {
                    return withLock(ctx, request.Key, body)
                })
                if lease != nil { lease.Token = fmt.Sprint(results) }
                return lease, err
            }, nil
        }
        """
    start, acquire = HostContract.start, HostContract.acquire
    send_acquire = HostContract.send_acquire

    def test_body_lasts_until_the_release_and_ends_as_that_says(self):
        self.start()
        for ending in ({}, dict(throws=True), dict(throws=True, cancelled=True)):
            self.assertTrue(self.acquire("free")["ok"])
            if "cancelled" in ending:  # The body's context ends, and with it the lease.
                self.assertEqual(self.driver.request("cancel", id=1)["type"], "lost")
            self.assertTrue(self.driver.request("release", id=2, lock=1, **ending)["ok"])
        results = "[<nil> the protected code has failed context canceled]"
        self.assertEqual(self.acquire("free")["token"], results)

    def test_failures_of_the_lock_reach_their_calls(self):
        self.start()
        self.assertEqual(self.acquire("taken"), dict(type="return", id=1, ok=False))
        self.assertEqual(self.acquire("throws")["error"], "server is down")
        self.assertTrue(self.acquire("unlock-fails")["ok"])
        self.assertEqual(self.driver.request("release", id=2, lock=1)["error"], "not the owner")
        self.assert_message(self.acquire("panics"), "crash", "broken")

    def test_body_that_waits_is_not_in_the_stacks(self):
        self.start()
        self.acquire("free")
        self.assertNotIn("withLock", str(self.driver.request("stacks")))


class JavaHost(HostContract, Callbacks, BackgroundErrors, DriverTest):
    NAME = "driver.java"
    BACKGROUND_BUG = "uncaught", "IllegalStateException: no renewal"
    SOURCE = """
        import holdfast.*;
        import java.util.*;

        class Probe implements Driver {
          long failures;
          List<Request> requests = new ArrayList<>();

          public Description describe(Config config) {
            failures = config.number("failures", 0);
            return new Description("deadline", "limited", Feature.EXTEND, Feature.CANCEL);
          }

          public void connect(Config config, List<Node> nodes) {
            if (failures-- > 0) fail("refused");
          }

          static long fail(String text) { throw new IllegalStateException(text); }

          public Lease acquire(Request request) throws Exception {
            requests.add(request);
            var lease = new Lease(() -> {});
            lease.token = request.key();
            lease.extend = () -> fail("expired");
            lease.expiresAt = () -> System.currentTimeMillis() + 2000;
            switch (request.key()) {
              case "taken" -> lease = null;
              case "throws" -> fail("server is down");
              case "fails-after-grant" -> lease.expiresAt = () -> fail("too late");
              case "background-bug" -> new Thread(() -> fail("no renewal")).start();
              case "background-import" ->
                  new Thread(() -> { throw new NoClassDefFoundError("absent"); }).start();
              case "lost" -> request.onLost().run();
              case "waits", "outlasts-cancel" -> {
                requests.get(0).onLost().run();
                try {
                  Thread.sleep(1_000_000);
                } catch (InterruptedException cancelled) {
                  if (request.key().equals("waits")) throw cancelled;
                }
              }
            }
            return lease;
          }
        }
        """
