"""Usage: examples_test.py HOLDFAST [TEST...]

Runs the examples in scenarios/examples/applications, and published job frameworks from their stock command
lines. Installs their packages in build/applications. Needs PostgreSQL, MariaDB, Maven, npm, Go and Sidekiq.
"""

import json
import os
import pathlib
import re
import resource
import subprocess
import sys
import tempfile
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[2]
EXAMPLES, PROGRAMS = ROOT / "scenarios/examples/applications", ROOT / "tests/fixtures/applications"
HOLDFAST = os.path.abspath(sys.argv.pop(1))


def with_packages(*requirements):
    """Returns variables that select a virtual environment with these packages."""
    folder = ROOT / "build/applications" / "+".join(requirements)
    if not (folder / "complete").exists():
        subprocess.run(["/usr/bin/python3", "-m", "venv", folder], check=True)
        subprocess.run([folder / "bin/pip", "install", "--quiet", *requirements], check=True)
        (folder / "complete").touch()
    return {"PATH": f"{folder}/bin:/usr/bin:/bin"}


def cpu_seconds():
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


class Case(unittest.TestCase):
    variables = {}

    def install(self, folder):
        installers = {"pom.xml": "mvn -q -B compile dependency:copy-dependencies",
                      "package.json": "npm install --silent --ignore-scripts --no-package-lock",
                      "go.mod": "go build -buildvcs=false -o target/"}
        for file, command in installers.items():
            if (folder / file).exists():
                subprocess.run(command.split(), cwd=folder, check=True)
        if (folder / "requirements.txt").exists():
            self.variables = with_packages(*(folder / "requirements.txt").read_text().split())

    def holdfast(self, *arguments):
        """Returns the folder of the reports."""
        out = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        option = f"--save-in={out}" if arguments[0] == "test" else "--allow-exec"
        result = subprocess.run([HOLDFAST, *arguments, option, "--out", out], text=True,
                                env={**os.environ, **self.variables}, capture_output=True)
        self.assertLess(result.returncode, 2, result.stdout + result.stderr)
        return out

    def labels(self, file, seeds=1, **changes):
        """Returns the labels of the violations. Requires every run to be checked."""
        options = [f"--set={key}={json.dumps(value)}" for key, value in changes.items()]
        out = self.holdfast("run", file, f"--seeds={seeds}", *options)
        (report,) = json.loads((out / "report.json").read_text())["scenarios"]
        self.assertEqual(report["checked"], seeds)
        return {label["name"] for run in report["violations"] for label in run["labels"]}

    def search(self, code, file, *options):
        """Returns the findings and the output. Only a complete search exits with 0."""
        out = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        before = cpu_seconds()
        result = subprocess.run([HOLDFAST, "test", file, "--out", out, "--save-in", out, *options], text=True,
                                env={**os.environ, **self.variables}, capture_output=True)
        print(f"{file.parent.name}/{file.name}: {cpu_seconds() - before:.0f} CPU s", flush=True)
        self.assertEqual(result.returncode, code, result.stdout + result.stderr)
        (search,) = json.loads((out / "test/findings.json").read_text())["searches"]
        return {(one["label"], one["cause"]): one for one in search["findings"]}, result.stdout

    def bugs(self, file, budget):
        out = self.holdfast("test", file, f"--budget={budget}")
        (search,) = json.loads((out / "test/findings.json").read_text())["searches"]
        self.assertTrue(search["tested"])
        return [one["cause"] for one in search["findings"] if one["label"] == "bug"]


class Examples(Case):
    def check(self, folder, pattern, line, *options):
        """Expects the bug in broken.json, and none in the complete search of fixed.json."""
        self.install(folder)
        findings, output = self.search(1, folder / "broken.json", *options)
        self.assertIn(("bug", pattern), findings, output)
        self.assertRegex(output, rf"\n +line +\S*{line}\b")

        findings, output = self.search(0, folder / "fixed.json")
        self.assertEqual(findings, {}, output)

    def test_stock_in_python(self):
        self.check(EXAMPLES / "stock-python", "commit-after-unlock", "shop.py:31")

    def test_stock_in_spring(self):
        self.check(EXAMPLES / "stock-spring", "commit-after-unlock", "Shop.java:47", "--budget=5runs")

    def test_mysql(self):
        self.check(EXAMPLES / "mysql-coupons", "deleted-by-non-owner", "server.js:22")

    def test_shedlock(self):
        self.check(EXAMPLES / "shedlock", "early-unlock", r"shedlock/\S+Lock.java:\d+")

    def test_bullmq(self):
        self.check(EXAMPLES / "bullmq", "expired-under-holder", "worker.js:15")

    def test_redbeat(self):
        self.check(EXAMPLES / "redbeat", "no-lock", r"redbeat/schedulers.py:\d+")

    def test_django(self):
        self.check(PROGRAMS / "django-wallet", "read-before-lock", "views.py:18")

    def test_express(self):
        self.check(PROGRAMS / "express-seats", "commit-after-unlock", "server.js:17")

    def test_fastapi(self):
        self.check(PROGRAMS / "fastapi-payout", "call-outlasts-ttl", "main.py:30")

    def test_go(self):
        self.check(PROGRAMS / "go-report", "early-unlock", "main.go:20")

    def test_typescript_is_shown_with_its_own_lines_and_callers(self):
        folder = PROGRAMS / "typescript-invoices"
        self.install(folder)
        for option in "--sourceMap", "--inlineSourceMap":
            subprocess.run(["node_modules/.bin/tsc", "job.ts", "--target", "es2022", "--outDir", "target", option], cwd=folder, check=True)
            findings, output = self.search(1, folder / "app.json")
            self.assertEqual([os.path.basename(frame) for frame in findings["bug", "no-lock"]["stack"]], ["job.ts:11", "job.ts:16"], output)

    def test_mysql_with_development_settings_and_a_dump_of_mysql_8(self):
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        (folder / "dump.sql").write_text("create table t (n int) collate utf8mb4_0900_ai_ci;")
        client = ["mariadb", "-h127.0.0.1", "-uann", "-pany", "my-shop", "-NBe"]
        (folder / "app.json").write_text(json.dumps({
            "servers": {"n1": {}}, "services": {"db": {"mysql": "dump.sql", "user": "ann", "database": "my-shop"}},
            "clients": {"A": {"command": [*client, "insert into t values (7); select 'job'"]}},
            "app": {"job": "job", "check": [*client, "select n = 0, n remaining from t"]}, "until": "1s"}))
        self.assertIn("failed: remaining = 7", self.search(1, folder / "app.json")[1])

    def test_only_the_broken_forms_of_the_shop_have_a_pattern(self):
        self.install(EXAMPLES / "stock-python")
        forms = dict.fromkeys(re.findall(r"def (ok_\w+)", (PROGRAMS / "stock-forms/shop.py").read_text()))
        forms.update(bad_failed_acquire="ignored-refusal", bad_two_keys="different-keys", bad_one_path_without_lock="no-lock",
                     suspect_early_read_only_for_the_log="read-before-lock")
        for form, pattern in forms.items():
            with self.subTest(form):
                found = self.labels(PROGRAMS / "stock-forms/app.json", **{"clients.shop.requests.send": f"POST /{form}"})
                self.assertEqual(found, {pattern} - {None})


class PublicReports(Case):
    def test_arq_runs_a_unique_job_twice_until_fixed(self):
        self.variables = with_packages("arq==0.19", "aioredis==1.3.1", "pydantic==1.10.27")
        self.assertEqual(self.labels(PROGRAMS / "arq/app.json"), {"race"})
        self.variables = with_packages("arq==0.28.0", "redis==5.3.1")
        self.assertEqual(self.bugs(PROGRAMS / "arq/app.json", "16runs"), [])

    def test_search_adds_the_third_worker_that_the_bug_of_arq_needs(self):
        self.variables = with_packages("arq==0.19", "aioredis==1.3.1", "pydantic==1.10.27")
        two = {"worker": {"count": 2, "command": ["arq", "jobs.Settings"]}}
        _, output = self.search(1, PROGRAMS / "arq/app.json", f"--set=clients={json.dumps(two)}")
        self.assertRegex(" ".join(output.split()), r"(DEL|unlocks) .*arq:.* PSETEX arq:job:.* a third copy")

    def test_rq_extends_the_lock_of_its_successor_until_fixed(self):
        stall = [{"pause": "A", "at": "10s", "for": "75s"}]
        self.variables = with_packages("rq==1.9.0", "redis==4.6.0", "click==8.5.1", "setuptools==65.5.0")
        self.assertEqual(self.labels(PROGRAMS / "rq/app.json", faults=stall), {"extended-by-non-owner"})
        self.variables = with_packages("rq==3.1.0", "redis==5.3.1")
        self.assertEqual(self.labels(PROGRAMS / "rq/app.json", faults=stall), set())

    def test_rq_loses_its_scheduler_lock_during_a_backlog_until_fixed(self):
        packages = "redis==3.5.3", "click==7.1.2", "setuptools==65.5.0"
        self.variables = with_packages("rq==1.5.2", *packages)
        self.search(1, PROGRAMS / "rq-backlog/app.json", "--fail-fast")
        self.variables = with_packages("rq==1.6.1", *packages)
        self.search(0, PROGRAMS / "rq-backlog/app.json")

    def test_node_resque_leaves_its_key_without_a_ttl_until_fixed(self):
        folder = PROGRAMS / "node-resque"
        self.install(folder)
        self.assertIn(("bug", "key-without-ttl"), self.search(1, folder / "broken.json")[0])
        self.assertEqual(self.search(0, folder / "fixed.json")[0], {})

    def test_rq_scheduler_enqueues_twice_after_a_long_cycle(self):
        self.variables = with_packages("rq-scheduler==0.14.0", "rq==3.1.0", "redis==5.3.1")
        slow = [{"delay": ["A", "n1"], "by": "100ms", "at": "1s"}]
        self.assertEqual(self.labels(PROGRAMS / "rq-scheduler/app.json", faults=slow), {"breaks-after-delay"})
        self.assertEqual(self.bugs(PROGRAMS / "rq-scheduler/app.json", "13runs"), [])

    def test_saq_retries_a_job_that_it_sweeps_too_early(self):
        self.variables = with_packages("saq==0.26.4", "redis==5.3.1", "typing_extensions==4.16.0")
        pause = [{"pause": "A", "at": "59.9s", "for": "500ms"}]
        self.assertEqual(self.labels(PROGRAMS / "saq/app.json", faults=pause), {"breaks-after-pause"})
        self.assertEqual(self.labels(PROGRAMS / "saq/app.json", seeds=3), set())

    def test_huey_lets_two_workers_in_only_if_it_flushes_its_locks(self):
        self.variables = with_packages("huey==3.5.5", "redis==5.3.1")
        flushes = {"clients.B.command": ["huey_consumer", "tasks.huey", "--flush-locks"]}
        self.assertEqual(self.labels(PROGRAMS / "huey/app.json", **flushes), {"printed-overlap"})
        self.assertEqual(self.labels(PROGRAMS / "huey/app.json", seeds=3), set())

    def test_sidekiq_cron_gets_no_bug(self):
        self.assertEqual(self.bugs(PROGRAMS / "sidekiq-cron/app.json", "6runs"), [])


if __name__ == "__main__":
    unittest.main()
