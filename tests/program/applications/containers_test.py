"""Applications in a container with one user or a read-only /tmp."""

import subprocess
import tempfile

import pytest
from harness.applications import shell
from harness.program import PROGRAM, write


def run_inside(setup, **keys):
    if subprocess.call(["unshare", "-rm", "true"]) != 0:
        pytest.skip("needs namespaces")
    scenario = {"servers": {"n1": {}}, "clients": {"A": shell("echo job")}, "app": {"job": "(job)"}, **keys}
    write("app.json", scenario)
    command = ["unshare", "-rm", "sh", "-c", f'{setup} "$@"', "sh", PROGRAM, "run", "app.json"]
    with tempfile.TemporaryDirectory(dir="/dev/shm") as out:
        result = subprocess.run([*command, "--allow-exec", "--seeds=1", "--out", out], text=True,
                                capture_output=True, env={"PATH": "/usr/bin:/bin"})
    return result.returncode, result.stderr


@pytest.mark.applications
def test_root_that_is_the_only_user_is_told_to_become_another():
    code, error = run_inside("", services={"db": shell("true", user="nobody")})
    assert code == 3
    assert "run Holdfast as an ordinary user" in error


@pytest.mark.applications
def test_read_only_tmp_needs_tmpdir():
    read_only = "mount --rbind /tmp /tmp && mount -o remount,ro,bind /tmp &&"
    assert "set TMPDIR to a writable folder" in run_inside(read_only)[1]
    assert run_inside(read_only + " TMPDIR=/dev/shm") == (0, "")
