"""Processes with different versions of the lock library share a lock on real Redis."""

import subprocess
from pathlib import Path

import pytest
from harness.program import ROOT, read, write
from harness.servers import real_server

RELEASES = {"0.9.0": "fbb310a1"}  # Their commits.


def compile_worker(name, root):
    """Starts to compile the worker with the library under `root`."""
    sources = [one for folder in ("blocking", "lock", "redis", "io") for one in sorted(root.glob(f"lockcore/src/{folder}/*.cc"))]
    write(f"{name}.cc", "".join(f'#include "{one}"\n' for one in sources if one.parent.name != "io"))
    write(f"{name}_io.cc", "".join(f'#include "{one}"\n' for one in sources
                                   if one.parent.name == "io" and one.name != "tls_openssl.cc"))
    return subprocess.Popen(["c++", "-std=c++20", "-w", f"-I{root}", f"-I{root}/lockcore/include", f"{name}.cc", f"{name}_io.cc",
                             Path(__file__).with_name("worker.cc"), "-lhiredis", "-pthread", "-o", name])


@pytest.mark.long
@pytest.mark.live
@pytest.mark.parametrize("release", RELEASES)
def test_released_and_current_version_take_turns_with_rising_tokens(release):
    archive = subprocess.run(["git", "-C", ROOT, "archive", RELEASES[release], "lockcore"], capture_output=True)
    if archive.returncode != 0:
        pytest.skip("this copy of the source lacks the history")
    subprocess.run(["tar", "-x"], input=archive.stdout, check=True)
    compilers = [compile_worker("old", Path.cwd()), compile_worker("new", ROOT)]
    assert [one.wait() for one in compilers] == [0, 0]

    with real_server() as server, open("log", "a") as log:
        address = "127.0.0.1:%d" % server.connection_pool.connection_kwargs["port"]
        workers = [subprocess.Popen(["timeout", "60", f"./{name}", address, name], stdout=log) for name in ("old", "new")]
        assert [one.wait() for one in workers] == [0, 0]

    lines = [line.split() for line in read("log").splitlines()]
    entries = lines[::2]
    assert len(entries) == 400 and lines[1::2] == [["leave", name] for _, name, _ in entries]
    tokens = [int(token) for _, _, token in entries]
    assert tokens == sorted(set(tokens))
    assert sum(one[1] != other[1] for one, other in zip(entries, entries[1:])) > 200
