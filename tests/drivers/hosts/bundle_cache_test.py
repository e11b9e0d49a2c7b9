"""Tests that a TypeScript driver is compiled once, and again after each change of its inputs."""

from driver_process import DRIVERS, DriverProcess, DriverTest


class BundleCache(DriverTest):
    """The driver declares the value that it imports as its key."""

    def write_driver(self, module):
        source = "export const describe = () => ({ key }), connect = () => {};"
        self.path = self.write("app/driver.ts", f"import key from '{module}'; {source}")

    def write_value(self, name, value):
        return self.write(name, f"export default '{value}';")

    def boot(self):
        driver = DriverProcess(self.path, {})
        self.addCleanup(driver.kill)
        return driver

    def assert_key(self, key, compiles=True):
        driver = self.boot()
        self.assertEqual((driver.hello().get("key"), driver.has_compiled), (key, compiles))

    def test_bundle_is_shared_until_an_imported_file_changes(self):
        self.write_driver("./my lock")
        self.write_value("app/my lock.js", "first")
        for driver in [self.boot() for _ in range(3)]:
            self.assertEqual(driver.hello()["key"], "first")
        self.write("app/reports-out/index.html", "")
        self.assert_key("first", compiles=False)

        self.write_value("app/my lock.js", "other")
        self.assert_key("other")
        preferred = self.write_value("app/my lock.ts", "preferred")
        self.assert_key("preferred")
        preferred.unlink()
        self.assert_key("other")

    def test_nearer_package_replaces_another(self):
        self.write_driver("lock")
        for folder in (".", "app"):
            self.write_value(f"{folder}/node_modules/lock/index.js", folder)
            self.assert_key(folder)

    def test_inherited_configuration_is_an_input(self):
        self.write_driver("@lock")
        self.write("tsconfig.json", '{"extends": ["./base"], /* A comment. */}')
        for name in ("one", "two"):
            self.write_value(f"{name}.ts", name)
        for name in ("one", "two"):
            self.write("base.json", '{"compilerOptions": {"paths": {"@lock": ["./%s"]}}}' % name)
            self.assert_key(name)

    def test_type_in_decorator_metadata_is_an_input(self):
        (self.folder / "node_modules").symlink_to(
            DRIVERS.parents[1] / "tests/fixtures/locks/node_modules"
        )
        options = '"experimentalDecorators": true, "emitDecoratorMetadata": true'
        self.write("tsconfig.json", '{"compilerOptions": {%s, "types": [], "lib": []}}' % options)
        self.write_driver("./lock")
        self.write(
            "app/lock.ts",
            """import type { Ttl } from "./types";
            let name;
            Reflect.metadata = (_, [type]) => () => void (name = type.name);
            @((type) => type) class Lock { constructor(ttl: Ttl) {} }
            export default name;""",
        )
        for name in ("number", "string"):
            self.write("app/types.ts", f"export type Ttl = {name};")
            self.assert_key(name.title())

    def test_error_is_not_hidden_by_an_earlier_bundle(self):
        self.write_driver("./lock")
        self.write_value("app/lock.ts", "first")
        self.assert_key("first")
        self.write("app/lock.ts", "export default (;")
        self.assert_message(self.boot().hello(), "error", "lock.ts:1:")

    def test_commonjs_is_not_compiled(self):
        self.path = self.write("driver.js", "exports.connect = async () => await import('x');")
        self.assert_key(None, compiles=False)
