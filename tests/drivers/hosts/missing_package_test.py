"""Tests the advice that each host gives before install.sh has run."""

import os
import shutil
import subprocess

from driver_process import DRIVERS, DriverProcess, DriverTest


class MissingPackage(DriverTest):
    def setUp(self):
        super().setUp()
        self.drivers = self.folder / "drivers"
        installed = shutil.ignore_patterns("node_modules", "packages", "classes")
        shutil.copytree(DRIVERS, self.drivers, ignore=installed)
        self.environment = dict(XDG_DATA_HOME=str(self.folder), NODE_PATH="", HOLDFAST_PYTHON="")

    def advice(self, path):
        driver = DriverProcess(path, self.environment, self.drivers)
        self.addCleanup(driver.kill)
        return driver.hello()["message"].partition("; ")[2]

    def test_shipped_driver_names_only_the_install_script(self):
        for language, name in [
            ("node", "redlock5.js"),
            ("node", "etcd.js"),
            ("python", "pottery.py"),
        ]:
            advice = self.advice(self.drivers / language / "drivers" / name)
            self.assertEqual(advice, f"run {self.drivers}/install.sh {language}")

    def test_shipped_go_driver_names_only_the_install_script(self):
        go = self.drivers / "go"
        result = subprocess.run(
            ["sh", go / "launch.sh", go / "drivers/redsync.go", "--compile"],
            env={**os.environ, **self.environment, "GOMODCACHE": str(self.folder / "modules")},
            capture_output=True,
            text=True,
        )
        self.assertTrue(result.stderr.endswith("/install.sh go\n"), result.stderr)

    def test_own_driver_may_install_a_package_but_not_an_alias(self):
        script = f"{self.drivers}/install.sh node"
        for package, advice in {
            "absent": "run npm install absent in your project",
            "etcd3": f"run npm install etcd3 in your project, or {script}",
            "redlock-5": f"run {script}",
            "redlock-4/package.json": f"run {script}",
        }.items():
            self.assertEqual(self.advice(self.write("own.js", f"require('{package}')")), advice)
