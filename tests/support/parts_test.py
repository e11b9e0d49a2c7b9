"""tests/run.sh reports every failed part, and --release resumes."""

import subprocess

import pytest
from harness.program import ROOT, write

PARTS = """
part_a() { echo ran a; }
part_b() { test -e ../b-works; echo ran b; }
part_c() { echo ran c; }
part_edit() { echo ran edit; echo more >>file; }
"""


def commit():
    subprocess.run("git add . && git -c user.name=test -c user.email= commit -qm change", shell=True, check=True)


def run(parts="a b c", resumes="true", records="../records"):
    """Returns the exit code, the parts that ran to their end, and the output."""
    script = f"set -euo pipefail; source {ROOT}/tests/support/parts.sh; {PARTS} run_parts '{records}' {resumes} {parts}"
    result = subprocess.run(["bash", "-c", script], stdout=subprocess.PIPE, text=True)
    ran = [line.removeprefix("ran ") for line in result.stdout.splitlines() if line.startswith("ran ")]
    return result.returncode, " ".join(ran), result.stdout


@pytest.fixture(autouse=True)
def repository(isolation):
    subprocess.run(["git", "init", "-q"], check=True)
    write("file", "first\n")
    commit()


def test_later_parts_run_after_a_failure_and_only_the_failed_one_is_repeated():
    status, ran, output = run()
    assert (status, ran) == (1, "a c") and output.endswith(": b\n")
    write("../b-works", "")
    status, ran, output = run()
    assert (status, ran, output.count(", earlier")) == (0, "b", 2)
    assert run()[:2] == (0, "")


def test_pass_counts_only_for_its_commit():
    run("a")
    write("file", "second\n")
    assert run("a")[1] == run("a")[1] == "a"
    commit()
    assert (run("a")[1], run("a")[1]) == ("a", "")
    write("untracked", "")
    assert run("a")[1] == "a"


def test_pass_is_not_remembered_if_the_files_change_meanwhile_or_tests_are_left_out():
    run("a", records="")
    run("edit")
    write("file", "first\n")
    assert run("a edit")[1] == "a edit"


def test_other_stages_never_skip_a_part_and_their_failure_erases_its_pass():
    write("../b-works", "")
    assert run(resumes="false")[1] == run(resumes="false")[1] == "a b c"
    subprocess.run(["rm", "../b-works"], check=True)
    run(resumes="false")
    assert run()[:2] == (1, "")
