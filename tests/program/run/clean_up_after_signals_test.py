"""An interrupted command leaves no process or file."""

import os
import signal
from pathlib import Path

import pytest
from harness.locks import ONE_SERVER
from harness.program import start, wait_until, write


@pytest.mark.live
def test_no_compiler_or_temporary_file_survives_a_signal():
    # This compiler has a child process and a temporary file, as GCC does, and never ends.
    write("c++", '#!/bin/sh\nmktemp\nsleep 120 &\necho $! >pid.new\nmv pid.new pid\nwait\n')
    Path("c++").chmod(0o755)
    write("lock.cc", "")
    write("lock.json", {"servers": ONE_SERVER, "lock": {"driver": "lock.cc"}})
    temporary, pid = Path("tmp"), Path("pid")
    temporary.mkdir()
    os.environ.update(CXX=os.path.abspath("c++"), TMPDIR=os.path.abspath(temporary))

    def is_running(process):
        try:
            return b"sleep" in Path(f"/proc/{process}/cmdline").read_bytes()
        except OSError:
            return False

    for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP, signal.SIGKILL):
        with start("test", "lock.json") as test:
            wait_until(pid.exists, test)
            assert os.listdir(temporary)
            test.send_signal(number)
            test.communicate()
        compiler = int(pid.read_text())
        wait_until(lambda: not is_running(compiler) and not os.listdir(temporary))
        pid.unlink()
