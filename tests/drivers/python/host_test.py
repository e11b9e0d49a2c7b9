"""Tests the handshake and the calls of the live hosts for Python and PHP."""

import contextlib

from driver_process import DriverTest


class HostContract:
    """The behaviour of every host. The key of an acquire selects what the test driver does."""

    def start(self):
        self.driver = self.launch(self.SOURCE, self.NAME)
        self.assertEqual(self.driver.hello("live")["claim"], "deadline")
        reply = self.driver.request("start", client="A", seed=1, nodes=[dict(host="h", port=1)])
        self.assertEqual(reply, {"type": "started"})

    def acquire(self, key):
        return self.driver.request("acquire", id=1, key=key, ttl_ms=2000, wait_ms=0)

    def test_calls_reach_the_lease(self):
        self.start()
        reply = self.acquire("free")
        self.assertEqual(reply, dict(type="return", id=1, ok=True, token="free", valid_ms=2000))
        self.assertTrue(self.driver.request("extend", id=2, lock=1, ttl_ms=3000)["ok"])
        self.assertFalse(self.driver.request("extend", id=3, lock=1, ttl_ms=4000)["ok"])
        self.assertNotIn("ok", self.driver.request("held", id=4, lock=1))
        self.assertTrue(self.driver.request("release", id=5, lock=1)["ok"])
        self.assertEqual(self.acquire("binary")["token"], "ff")
        self.driver.disconnect()
        self.driver.process.wait(120)

    def test_library_error_fails_the_call_and_a_typo_fails_the_driver(self):
        self.start()
        self.assertFalse(self.acquire("taken")["ok"])
        self.assertIn("server is down", self.acquire("throws")["error"])
        self.assert_message(self.acquire("typo"), "error", "misspelled")

    def test_unsupported_settings_are_rejected(self):
        for setting, text in [
            (dict(node_count=3), "has 3"),
            (dict(watchdog=True), "renewal"),
            (dict(sentinel=True), "Sentinel"),
            (dict(options={"limit": "1s"}), '"1s"'),
        ]:
            reply = self.launch(self.SOURCE, self.NAME).hello("live", **setting)
            self.assert_message(reply, "unsupported", text)

    def test_empty_file_is_not_a_driver(self):
        self.assert_message(self.launch("", self.NAME).hello("live"), "error", "must")


class PythonHost(HostContract, DriverTest):
    NAME = "driver.py"
    SOURCE = """
        import _thread, asyncio, threading
        from holdfast_driver import Description, Lease

        def describe(config):
            return Description(claim="deadline", extend=True, options={"limit": float})

        async def fail_later():
            await asyncio.sleep(0)
            raise OSError("server is down")

        def acquire(request):
            match request.key:
                case "taken": return None
                case "throws": raise OSError("server is down")
                case "typo": misspelled()
                case "async": return asyncio.sleep(0, Lease(fail_later, "awaited", remaining=int))
                case "lost": request.on_lost()
                case "interrupt": threading.Timer(0.05, _thread.interrupt_main).start()
            return Lease(
                token=b"\\xff" if request.key == "binary" else request.key.encode(),
                release=lambda: None, extend=lambda ttl: ttl == 3, remaining=lambda: request.ttl)

        def connect(config):
            return acquire
        """

    def test_early_loss_follows_the_return(self):
        self.start()
        self.assertTrue(self.acquire("lost")["ok"])
        self.assertEqual(self.driver.receive(), dict(type="lost", lock=1))

    def test_interrupt_is_a_crash(self):
        self.start()
        reply = self.acquire("interrupt")
        if reply["type"] == "return":
            reply = self.driver.receive()
        self.assert_message(reply, "crash", "KeyboardInterrupt")

    def test_awaitable_is_awaited(self):
        self.start()
        self.assertEqual(self.acquire("async")["token"], "awaited")
        self.assertIn("server is down", self.driver.request("release", id=2, lock=1)["error"])

    def test_missing_package_names_the_fix(self):
        self.assert_message(self.launch("import absent").hello("live"), "error", "HOLDFAST_PYTHON")


class PhpHost(HostContract, DriverTest):
    NAME = "driver.php"
    SOURCE = r"""<?php
        return new Holdfast\Driver(claim: 'deadline', extend: true, options: ['limit'],
            connect: fn () => fn ($key, $ttl) => match ($key) {
                'taken' => null,
                'throws' => throw new Exception('server is down'),
                'typo' => misspelled(),
                default => new Holdfast\Lease(
                    token: $key === 'binary' ? "\xff" : $key,
                    release: fn () => null, extend: fn ($ttl) => $ttl == 3, remaining: fn () => $ttl
                ),
            });
        """

    def test_working_directory_cannot_replace_a_library(self):
        library = "Symfony/Component/Lock/autoload.php"
        self.write(f"untrusted/{library}", "<?php throw new Error('executed');")
        with contextlib.chdir(self.folder / "untrusted"):
            driver = self.launch(f"<?php require '{library}'; ?>{self.SOURCE}", self.NAME)
        self.assertEqual(driver.hello("live")["type"], "hello")
