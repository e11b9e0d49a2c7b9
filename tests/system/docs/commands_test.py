"""Follows the README and the tutorial as a reader would, and compares the output that they show.

usage: commands_test.py HOLDFAST [--drivers]

The README's finding in a real library needs Go, so only --drivers checks it.
The `bash` commands build the project, so clean_root.sh and the workflow test run those.
"""

import os
import re
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[3]
PROGRAM = Path(sys.argv[1]).resolve()
LIBRARY_SECTION = re.compile(r"^## A real finding\n.*?(?=^## )", re.M | re.S)
# Matches a fenced block or inline code.
PARTS = re.compile(r"^```(\w*)\n(.*?)^```|`([^`]+)`", re.M | re.S)
# The edits that the tutorial describes in prose: its inline code, the old text and the new text.
EDITS = {
    '"watchdog": true': ('"watchdog": false', '"watchdog": true'),
    '"fencing": true': ('"lock": {', '"lock": { "fencing": true,'),
    '"for": "1s"': ('"for": "15s"', '"for": "1s"'),
    '"15s"': ('"for": "1s"', '"for": "15s"'),
}


def normalized(text):
    """Removes wall-clock times and line wrapping."""
    return " ".join(re.sub(r"( runs?) +[\d.]+ s ", r"\1 ", text).split())


class Pages(unittest.TestCase):
    def setUp(self):
        self.work = Path(self.enterContext(tempfile.TemporaryDirectory()))
        (self.work / "build").mkdir()
        (self.work / "build/release").symlink_to(PROGRAM.parent)
        (self.work / "scenarios").symlink_to(ROOT / "scenarios")
        self.commands, self.result, self.expected_status = [], None, 0

    def check_status(self):
        if self.result:
            self.assertEqual(self.result.returncode, self.expected_status, self.result)

    def execute(self, command):
        self.check_status()
        print("$", command, flush=True)
        self.commands.append(command)
        self.expected_status = 0
        self.result = subprocess.run(
            ["bash", "-ec", command],
            cwd=self.work,
            env=os.environ | {"PATH": f"{PROGRAM.parent}:{os.environ['PATH']}"},
            capture_output=True,
            text=True,
            timeout=300,
        )

    def expect_output(self, shown):
        for paragraph in shown.split("\n\n"):
            self.assertIn(normalized(paragraph), normalized(self.result.stdout), self.result.stderr)
        if re.search(r"^(NOT MET|BUG:)", shown, re.M):
            self.expected_status = 1

    def edit(self, pattern, replacement):
        file = self.work / "my-lock.json"
        text, count = re.subn(pattern, replacement, file.read_text())
        self.assertEqual(count, 1, pattern)
        file.write_text(text)

    def follow_block(self, language, text, names):
        if language in ("json", "jsonc") and text.startswith("{"):
            (self.work / next(names)).write_text(text)
        elif language == "jsonc":
            for line in text.splitlines():
                self.edit(line.split(":")[0] + ":.*", line)
        elif language == "text":
            self.expect_output(text)
        elif language == "console":
            for example in re.split(r"^\$ ", text, flags=re.M)[1:]:
                command, _, shown = example.partition("\n")
                self.execute(command)
                self.expect_output(shown)
        elif language == "sh" and not text.startswith("bash "):
            self.execute(text)

    def follow(self, text, least_commands):
        for script in re.findall(r"bash (\S+\.sh)", text):
            self.assertTrue((ROOT / script).exists(), script)
        names = iter(re.findall(r"Save\s+it\s+as\s+`(.*?)`", text))
        for language, block, inline in PARTS.findall(text):
            if block:
                self.follow_block(language, block, names)
            elif inline in EDITS:
                self.edit(*EDITS[inline])
            elif re.fullmatch(r"holdfast (?!list)\w+", inline):  # The text only names the command.
                self.execute(inline + " --help")
            elif re.match(r"(build/release/)?holdfast\s", inline):
                self.execute(" ".join(inline.split()))
            elif inline == "--world live":
                self.execute(f"{self.commands[-1]} {inline}")
        self.check_status()
        self.assertGreaterEqual(len(self.commands), least_commands)

    def test_readme(self):
        self.follow(LIBRARY_SECTION.sub("", (ROOT / "README.md").read_text()), 7)

    def test_tutorial(self):
        self.follow((ROOT / "scenarios/docs/tutorial.md").read_text(), 7)

    def library_finding(self):
        self.follow(LIBRARY_SECTION.search((ROOT / "README.md").read_text())[0], 1)


unittest.main(argv=sys.argv[:1] + ["Pages.library_finding"] * ("--drivers" in sys.argv))
