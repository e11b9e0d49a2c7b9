"""Gives each test an empty working directory and its own environment. Selects and retries tests."""

import contextlib
import os
import re
import tempfile
from unittest import mock

import pytest

pytest.register_assert_rewrite("harness")
from harness import shared
from harness.program import BUILD, ROOT

# Other scripts start these, because they need a server, an installation or an emulator.
collect_ignore_glob = ["conformance/client_suites/*", "conformance/fidelity/*", "drivers/hosts/*", "project/ci/*",
                       "project/docs/links_test.py", "sim/runtime/arm64/*"]
SLOW_STAGES = {"long", "drivers", "applications"}


def pytest_configure(config):
    if not hasattr(config, "workerinput"):  # The workers inherit the variable.
        folder = tempfile.TemporaryDirectory(prefix="shared-results-")
        config.add_cleanup(folder.cleanup)
        os.environ[shared.FOLDER] = folder.name


def skips_fixes(request):
    marker = request.node.get_closest_marker("fixes")
    is_slow = SLOW_STAGES & {one.name for one in request.node.iter_markers()}
    return marker and not marker.args[0] and not is_slow and not request.config.getoption("all_fixes")


@pytest.fixture(autouse=True)
def isolation(request):
    # The name of tmp_path would put the words of the test's name into Holdfast's output.
    with tempfile.TemporaryDirectory() as folder, contextlib.chdir(folder), mock.patch.dict(os.environ):
        os.chmod(folder, 0o755)  # Some services run as another user.
        os.mkdir("work")
        os.chdir("work")
        for name in "CI", "VIRTUAL_ENV", "CLASSPATH", "HOLDFAST_SKIP_FIXES":
            os.environ.pop(name, None)
        os.environ["PATH"] = f"{BUILD}:{ROOT}/tests/support/system_python:{os.environ['PATH']}"
        os.environ["HOLDFAST_PYTHON"] = "/usr/bin/python3"  # With Debian's redis module, whatever else is installed.
        if skips_fixes(request):
            os.environ["HOLDFAST_SKIP_FIXES"] = "1"
        yield


def pytest_addoption(parser):
    parser.addoption("--filter", default="", metavar="REGEX", help="run only the tests whose path or name matches")
    parser.addoption("--all-fixes", action="store_true", help="let Holdfast search for fixes in every test")


def pytest_collection_modifyitems(config, items):
    items[:] = [item for item in items if re.search(config.getoption("filter"), item.nodeid)]
    for item in items:
        markers = {marker.name for marker in item.iter_markers()}
        if "live" in markers:
            item.add_marker(pytest.mark.flaky(reruns=2))
        if markers & SLOW_STAGES:
            item.add_marker(pytest.mark.timeout(3600))


def pytest_terminal_summary(terminalreporter):
    """Prints each attempt that was repeated. run_pytest.sh searches them for errors that no retry may hide."""
    for report in terminalreporter.stats.get("rerun", []):
        terminalreporter.write_line(f"retried: {report.nodeid}\n{report.longreprtext}\n{report.capstdout}{report.capstderr}")
