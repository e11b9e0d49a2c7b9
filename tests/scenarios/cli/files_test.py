"""The files that Holdfast finds, names and writes. Usage: files_test.py HOLDFAST"""

import html
import json
import re
import shlex
import shutil
import subprocess
import unittest
from urllib.parse import unquote, urlsplit
from xml.etree import ElementTree

from project import ENVIRONMENT, PROGRAM, Project

GOOD = {"servers": {"n1": {}}, "lock": {"protocol": "set-nx-px", "ttl": "2s"}}
BROKEN = {"servers": {"n1": {}}, "lock": {"protocol": "bare-del", "ttl": "2s"}}


def replays(output):
    """Returns the arguments of each printed `holdfast test` that replays a bug."""
    return [shlex.split(words) for words in re.findall(r"replay +holdfast test (.*)", output)]


class Outputs(Project):
    def test_report_option_keeps_an_input(self):
        self.write("lock.json", GOOD)
        (self.work / "link").symlink_to("lock.json")
        for command in ("test --junit lock.json", "run --json lock.json", "run lock.json --junit link"):
            self.assertIn("is not a report", self.holdfast(command, status=2))
            self.assertEqual(json.loads(self.read("lock.json")), GOOD)

    def test_each_output_replaces_only_a_report(self):
        self.write("lock.json", BROKEN)
        for out, command, status in (("a", "run gc-pause --seeds 1 --trace", 0),
                                     ("b", "run gc-pause --seeds 2 --shard 1/2", 0),
                                     ("c", "sweep lock.json --vary lock.ttl=1s,2s --budget 4runs", 0),
                                     ("d", "test lock.json --max-faults 0", 1)):
            for _ in range(2):
                self.holdfast(command, "--out", out, status=status)
            for file in [one for one in (self.work / out).rglob("*") if one.is_file()]:
                file.write_text("mine")
                # The names of pages and of evidence are known only after the runs.
                is_late = "-seed-" in file.name or "/lock" in str(file.relative_to(self.work))
                self.holdfast(command, "--out", out, status=3 if is_late else 2)
                self.assertEqual(file.read_text(), "mine")
                file.unlink()

    def test_clean_up_keeps_other_files(self):
        self.write("lock.json", GOOD)
        mine = ("reports-out/.gitignore", "reports-out/test/lock.evidence/mine.json", "reports-out/test/lock.mine.html")
        for file in mine:
            self.write(file, "mine")
        self.holdfast("test lock.json")
        self.assertEqual({self.read(file) for file in mine}, {"mine"})


class Baselines(Project):
    def setUp(self):
        super().setUp()
        self.write("sub/a.json", GOOD | {"servers": {"n1": {"persistence": "aof_always"}}})
        self.write("b.json", GOOD)
        self.holdfast("test --update")

    def test_file_with_a_baseline_is_tested_whatever_its_keys(self):
        for content, status in ((GOOD | {"faults": []}, 1), (GOOD | {"expect": "no violation"}, 1), ({}, 2), ("", 2)):
            self.write("sub/a.json", content)
            self.assertIn("sub/a.json", self.holdfast("test", status=status))
            self.assertEqual(self.holdfast("list --files ."), "test b.json\ntest sub/a.json\n")

    def test_baseline_without_a_lock_file_is_an_error(self):
        (self.work / "sub/a.json").unlink()
        for command in ("test", "test --update", "list --files ."):
            self.assertIn("sub/a.baseline.json: its lock file is missing", self.holdfast(command, status=2))

    def test_baselines_of_other_tools_and_of_dependencies_are_ignored(self):
        self.write("lint.baseline.json", {"warnings": 3})
        self.write("vendor/c.baseline.json", self.read("b.baseline.json"))
        self.holdfast("test")


if __name__ == "__main__":
    unittest.main()
