"""Usage: platforms_test.py HOLDFAST [TEST...]

Runs the starters with other kinds of threads, modules and toolchains. Needs tests/drivers/install.sh.
"""

import os
import unittest

from own_code_test import CRASH, DRIVERS, HERE, Project
from own_project_test import BOTH, RUN, TURNS

PLATFORMS = HERE.parents[2] / "build/platforms"
ONE_TURN = {"A": [{"acquire": "job"}, {"release": "job"}]}


class Platform(Project):
    def use(self, toolchain):
        folder = PLATFORMS / toolchain / "bin"
        self.assertTrue(folder.is_dir(), f"{folder} is missing; run tests/drivers/install.sh")
        self.set_variables(PATH=f"{folder}:{os.environ['PATH']}", HOLDFAST_PYTHON="", VIRTUAL_ENV="")


class Greenlets:
    """The behaviour with a library that IMPORT names `green`, and whose monkey patching is PATCH."""

    SHARED_PROCESS = {"A": TURNS["A"], "B": {"process": "A", "steps": TURNS["B"]}}
    HEARTBEAT = """
        def heartbeat():
            while client.pexpire(request.key, round(request.ttl * 1000)):
                green.sleep(request.ttl / 3)
        renewal = green.spawn(heartbeat)
        return Lease(release=lambda: renewal.kill() or lock.unlock())"""

    def setUp(self):
        self.use("python")
        self.start("python")
        self.edit("import time", f"{self.IMPORT}\n{self.PATCH}\nimport time")

    def test_callers_of_one_process_take_turns(self):
        for command in (RUN, "run --world live"):
            self.holdfast(command, 0, {"ttl": "30s"}, clients=self.SHARED_PROCESS, requires=BOTH, worlds=["sim", "live"])

    def test_greenlet_renews_between_calls_with_and_without_patching(self):
        self.edit("\n        return Lease(release=lock.unlock)", self.HEARTBEAT)
        self.holdfast(RUN, 0, {"watchdog": True}, clients=TURNS, requires=BOTH)
        self.edit(self.PATCH, "")
        self.holdfast(RUN, 0, {"watchdog": True}, clients=TURNS, requires=BOTH)

    def test_cancel_reaches_only_its_caller(self):
        self.edit("time.sleep(config.retry)", "try: time.sleep(60)\n"
                  "            except KeyboardInterrupt: print('cancelled', request.caller); raise")
        waits = [{"sleep": "100ms"}, {"acquire": "job", "wait": "1m", "on_failure": "skip"}, {"release": "job"}]
        clients = {"A": waits, "B": {"process": "A", "steps": waits}, "C": TURNS["A"]}
        faults = [{"cancel": "B", "at": "500ms"}, {"cancel": "A", "at": "1s"}]
        text = self.holdfast(RUN + " --trace", 0, {"ttl": "5s"}, clients=clients, faults=faults)
        self.assertRegex(text, r"(?s)0\.500 s A: cancelled 1.*1\.000 s A: cancelled 0")

    def test_lines_are_those_of_the_greenlet(self):
        self.assert_line("client.delete(")
        self.edit("time.sleep(config.retry)", "time.sleep(request.wait)")
        self.assert_line("time.sleep(", CRASH, "blocked at")


class Gevent(Greenlets, Platform):
    IMPORT, PATCH = "import gevent as green, gevent.monkey", "gevent.monkey.patch_all()"


class Eventlet(Greenlets, Platform):
    IMPORT, PATCH = "import eventlet as green", "green.monkey_patch()"


class Node(Platform):
    def start_with(self, driver, **files):
        self.use("nodejs-24")
        self.start("node", **files)
        (self.folder / "node_modules").symlink_to(HERE.parent / "node_modules")
        self.driver.write_text(driver)

    def test_imported_module_awaits_its_connection(self):
        self.start_with("""
            import { redis } from "./client.js";
            export const connect = () => async ({ key, ttlMs }) => {
              const token = crypto.randomUUID();
              const release = async () => (await redis.get(key)) === token && (await redis.del(key));
              return (await redis.set(key, token, { NX: true, PX: ttlMs })) && { release };
            };""", package_json='{"type": "module"}', client_js="""
            import { createClient } from "redis";
            export const redis = await createClient().on("error", () => {}).connect();""")
        self.assert_line("redis.del(")

    def test_commonjs_imports_a_module_that_awaits(self):
        self.start_with("exports.connect = async (config) => (await import('./late.mjs')).connect(config);",
                        late_mjs="export const { connect } = await import('./starter.js');",
                        starter_js=(DRIVERS / "node/starter.js").read_text())
        self.holdfast(RUN, 0, clients=ONE_TURN, requires=["A released"])

    def test_decorator_metadata_selects_the_arguments_of_a_constructor(self):
        self.start_with("""
            import { Locks } from "@/locks.js";
            import { Redis } from "ioredis";
            import { container } from "tsyringe";
            export const connect = ({ nodes: [node] }: any) => {
              container.registerInstance(Redis, new Redis(node)).registerInstance("options", { ttlMs: 1000 });
              return ({ key }: any) => container.resolve(Locks).take(key);
            };""", tree={
            "tsconfig.json": '{"extends": "./base", /* A comment. */ "compilerOptions": {"paths": {"@/*": ["./src/*"]}},}',
            "base.json": """{"compilerOptions": {"module": "nodenext", "outDir": "dist", "noEmit": true,
                "experimentalDecorators": true, "emitDecoratorMetadata": true}}""",
            "src/options.ts": "export interface Options { ttlMs: number }",
            "src/locks.ts": """
                import "reflect-metadata";
                import { Redis } from "ioredis";
                import { inject, injectable } from "tsyringe";
                import { Options } from "./options.js";

                @injectable()
                export class Locks {
                  constructor(private redis: Redis, @inject("options") private options: Options) {}

                  async take(key: string) {
                    const token = crypto.randomUUID();
                    const release = async () => (await this.redis.get(key)) === token && (await this.redis.del(key));
                    return (await this.redis.set(key, token, "PX", this.options.ttlMs, "NX")) && { release };
                  }
                }"""})
        self.assert_line("redis.del(", file=self.folder / "src/locks.ts")

    def test_glide_binds_its_socket_in_each_run(self):
        self.start_with("""
            const { GlideClient } = require("@valkey/valkey-glide");
            exports.connect = async ({ nodes }) => {
              const redis = await GlideClient.createClient({ addresses: nodes, requestTimeout: 5000 });
              return async ({ key, ttlMs }) => {
                const token = crypto.randomUUID();
                const release = async () => (await redis.get(key)) === token && (await redis.del([key]));
                return (await redis.customCommand(["SET", key, token, "NX", "PX", `${ttlMs}`])) && { release };
              };
            };""")
        self.assert_line("redis.del(")


class Java(Platform):
    def test_virtual_thread_gets_its_replies_and_has_its_line(self):
        self.start("java")
        self.edit("lock::unlock", "() -> threads.submit(lock::unlock).get()")
        self.edit("  private JedisPool redis;", """  private JedisPool redis;
            java.util.concurrent.ExecutorService threads = java.util.concurrent.Executors.newVirtualThreadPerTaskExecutor();""")

        # The older JDK comes second, because it cannot load the classes that the newer one has cached.
        for jdk in ("openjdk-25", "openjdk-21"):
            with self.subTest(jdk):
                self.use(jdk)
                self.holdfast(RUN, 0, clients=ONE_TURN, requires=["A released"], until="500ms")
                self.assert_line("redis.del(")


if __name__ == "__main__":
    unittest.main()
