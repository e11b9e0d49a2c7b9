"""A user's project in a temporary folder. The first argument of the test script is the program."""

import json
import os
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

sys.path.insert(1, str(Path(__file__).resolve().parents[2] / "support"))
from require_report import require_report

PROGRAM = Path(sys.argv.pop(1)).resolve()
ENVIRONMENT = {"HOLDFAST_PYTHON": "/usr/bin/python3"} | os.environ | {"PATH": f"{PROGRAM.parent}:{os.environ['PATH']}"}


class Project(unittest.TestCase):
    def setUp(self):
        self.work = Path(self.enterContext(tempfile.TemporaryDirectory()))

    def write(self, name, content):
        (self.work / name).parent.mkdir(parents=True, exist_ok=True)
        (self.work / name).write_text(content if isinstance(content, str) else json.dumps(content))

    def read(self, name):
        return (self.work / name).read_text()

    def start(self, *words):
        return subprocess.Popen(["holdfast", *words], cwd=self.work, env=ENVIRONMENT, text=True,
                                stdout=subprocess.PIPE, stderr=subprocess.STDOUT)

    def holdfast(self, command, *more, status=0):
        """Runs the program, checks its exit code, and returns its output."""
        with self.start(*command.split(), *more) as process:
            output = process.communicate()[0]
        self.assertEqual(process.returncode, status, output)
        require_report(subprocess.CompletedProcess(process.args, status, output), self.work)
        return output
