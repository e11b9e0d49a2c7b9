"""The examples, and public reports about job frameworks. Installs their packages in build/applications."""

import json
import os
import re
import subprocess
from pathlib import Path

import pytest
from harness.program import ANY_VERDICT, ROOT, enter_new_folder, holdfast, read

pytestmark = pytest.mark.applications
EXAMPLES, PROGRAMS = ROOT / "scenarios/examples/applications", ROOT / "tests/fixtures/applications"


def use_packages(*requirements):
    """Selects a virtual environment with these packages."""
    folder = ROOT / "build/applications" / "+".join(requirements)
    if not (folder / "complete").exists():
        subprocess.run(["/usr/bin/python3", "-m", "venv", folder], check=True)
        subprocess.run([folder / "bin/pip", "install", "--quiet", *requirements], check=True)
        (folder / "complete").touch()
    os.environ["PATH"] = f"{folder}/bin:/usr/bin:/bin"


def install(folder):
    installers = {"pom.xml": "mvn -q -B compile dependency:copy-dependencies",
                  "package.json": "npm install --silent --ignore-scripts --no-package-lock",
                  "go.mod": "go build -buildvcs=false -o target/"}
    for file, command in installers.items():
        if (folder / file).exists():
            subprocess.run(command.split(), cwd=folder, check=True)
    if (folder / "requirements.txt").exists():
        use_packages(*(folder / "requirements.txt").read_text().split())


def search_file(status, file, *options):
    """Returns the findings and the output. Only a complete search exits with 0."""
    enter_new_folder()
    result = holdfast("test --save-in saved", file, *options, status=status)
    return {(one["label"], one["cause"]): one for one in result.findings}, result.output


BUGS = {
    "stock_in_python": (EXAMPLES / "stock-python", "commit-after-unlock", "shop.py:31"),
    "stock_in_spring": (EXAMPLES / "stock-spring", "commit-after-unlock", "Shop.java:47", "--budget=5runs"),
    "mysql": (EXAMPLES / "mysql-coupons", "deleted-by-non-owner", "server.js:22"),
    "shedlock": (EXAMPLES / "shedlock", "early-unlock", r"shedlock/\S+Lock.java:\d+"),
    "bullmq": (EXAMPLES / "bullmq", "expired-under-holder", "worker.js:15"),
    "redbeat": (EXAMPLES / "redbeat", "no-lock", r"redbeat/schedulers.py:\d+"),
    "django": (PROGRAMS / "django-wallet", "read-before-lock", "views.py:18"),
    "express": (PROGRAMS / "express-seats", "commit-after-unlock", "server.js:17"),
    "fastapi": (PROGRAMS / "fastapi-payout", "call-outlasts-ttl", "main.py:30"),
    "go": (PROGRAMS / "go-report", "early-unlock", "main.go:20"),
}


@pytest.mark.parametrize("name", BUGS)
def test_broken_example_has_its_bug_and_the_fixed_one_has_none(name):
    folder, pattern, line, *options = BUGS[name]
    install(folder)
    findings, output = search_file(1, folder / "broken.json", *options)
    assert ("bug", pattern) in findings
    assert re.search(rf"\n +line +\S*{line}\b", output)

    findings, output = search_file(0, folder / "fixed.json")
    assert findings == {}


def test_typescript_is_shown_with_its_own_lines_and_callers():
    folder = PROGRAMS / "typescript-invoices"
    install(folder)
    for option in "--sourceMap", "--inlineSourceMap":
        subprocess.run(["node_modules/.bin/tsc", "job.ts", "--target", "es2022", "--outDir", "target", option],
                       cwd=folder, check=True)
        findings, output = search_file(1, folder / "app.json")
        assert [os.path.basename(frame) for frame in findings["bug", "no-lock"]["stack"]] == ["job.ts:11", "job.ts:16"]


def test_mysql_with_development_settings_and_a_dump_of_mysql_8():
    folder = Path.cwd()
    (folder / "dump.sql").write_text("create table t (n int) collate utf8mb4_0900_ai_ci;")
    client = ["mariadb", "-h127.0.0.1", "-uann", "-pany", "my-shop", "-NBe"]
    (folder / "app.json").write_text(json.dumps({
        "servers": {"n1": {}}, "services": {"db": {"mysql": "dump.sql", "user": "ann", "database": "my-shop"}},
        "clients": {"A": {"command": [*client, "insert into t values (7); select 'job'"]}},
        "app": {"job": "job", "check": [*client, "select n = 0, n remaining from t"]}, "until": "1s"}))
    assert "failed: remaining = 7" in search_file(1, folder / "app.json")[1]


def labels(file, seeds=1, **changes):
    """Returns the labels of the violations. Requires every run to be checked."""
    options = [f"--set={key}={json.dumps(value)}" for key, value in changes.items()]
    result = holdfast("run --allow-exec", file, f"--seeds={seeds}", *options, status=ANY_VERDICT)
    assert result.scenarios[0]["checked"] == seeds
    return result.labels


def test_only_the_broken_forms_of_the_shop_have_a_pattern():
    install(EXAMPLES / "stock-python")
    forms = dict.fromkeys(re.findall(r"def (ok_\w+)", read(PROGRAMS / "stock-forms/shop.py")))
    forms.update(bad_failed_acquire="ignored-refusal", bad_two_keys="different-keys", bad_one_path_without_lock="no-lock",
                 suspect_early_read_only_for_the_log="read-before-lock")
    for form, pattern in forms.items():
        found = labels(PROGRAMS / "stock-forms/app.json", **{"clients.shop.requests.send": f"POST /{form}"})
        assert found == {pattern} - {None}


def bugs(file, budget):
    result = holdfast("test --save-in saved", file, f"--budget={budget}", status=ANY_VERDICT)
    assert result.searches[0]["tested"]
    return sorted(result.bugs)


def test_arq_runs_a_unique_job_twice_until_fixed():
    use_packages("arq==0.19", "aioredis==1.3.1", "pydantic==1.10.27")
    assert labels(PROGRAMS / "arq/app.json") == {"runs-once"}
    use_packages("arq==0.28.0", "redis==5.3.1")
    assert bugs(PROGRAMS / "arq/app.json", "16runs") == []


def test_search_adds_the_third_worker_that_the_bug_of_arq_needs():
    use_packages("arq==0.19", "aioredis==1.3.1", "pydantic==1.10.27")
    two = {"worker": {"count": 2, "command": ["arq", "jobs.Settings"]}}
    _, output = search_file(1, PROGRAMS / "arq/app.json", f"--set=clients={json.dumps(two)}")
    assert re.search(r"(DEL|unlocks) .*arq:.* PSETEX arq:job:.* a third copy", " ".join(output.split()))


def test_rq_extends_the_lock_of_its_successor_until_fixed():
    stall = [{"pause": "A", "at": "10s", "for": "75s"}]
    use_packages("rq==1.9.0", "redis==4.6.0", "click==8.5.1", "setuptools==65.5.0")
    assert labels(PROGRAMS / "rq/app.json", faults=stall) == {"extended-by-non-owner"}
    use_packages("rq==3.1.0", "redis==5.3.1")
    assert not labels(PROGRAMS / "rq/app.json", faults=stall)


def test_rq_loses_its_scheduler_lock_during_a_backlog_until_fixed():
    packages = "redis==3.5.3", "click==7.1.2", "setuptools==65.5.0"
    use_packages("rq==1.5.2", *packages)
    search_file(1, PROGRAMS / "rq-backlog/app.json", "--fail-fast")
    use_packages("rq==1.6.1", *packages)
    search_file(0, PROGRAMS / "rq-backlog/app.json")


def test_node_resque_leaves_its_key_without_a_ttl_until_fixed():
    folder = PROGRAMS / "node-resque"
    install(folder)
    assert ("bug", "key-without-ttl") in search_file(1, folder / "broken.json")[0]
    assert search_file(0, folder / "fixed.json")[0] == {}


def test_rq_scheduler_enqueues_twice_after_a_long_cycle():
    use_packages("rq-scheduler==0.14.0", "rq==3.1.0", "redis==5.3.1")
    slow = [{"delay": ["A", "n1"], "by": "100ms", "at": "1s"}]
    assert labels(PROGRAMS / "rq-scheduler/app.json", faults=slow) == {"breaks-after-delay"}
    assert bugs(PROGRAMS / "rq-scheduler/app.json", "13runs") == []


def test_saq_retries_a_job_that_it_sweeps_too_early():
    use_packages("saq==0.26.4", "redis==5.3.1", "typing_extensions==4.16.0")
    pause = [{"pause": "A", "at": "59.9s", "for": "500ms"}]
    assert labels(PROGRAMS / "saq/app.json", faults=pause) == {"breaks-after-pause"}
    assert not labels(PROGRAMS / "saq/app.json", seeds=3)


def test_huey_lets_two_workers_in_only_if_it_flushes_its_locks():
    use_packages("huey==3.5.5", "redis==5.3.1")
    flushes = {"clients.B.command": ["huey_consumer", "tasks.huey", "--flush-locks"]}
    assert labels(PROGRAMS / "huey/app.json", **flushes) == {"printed-overlap"}
    assert not labels(PROGRAMS / "huey/app.json", seeds=3)


def test_sidekiq_cron_gets_no_bug():
    assert bugs(PROGRAMS / "sidekiq-cron/app.json", "6runs") == []
