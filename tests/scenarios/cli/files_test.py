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
        self.assertIn("holdfast_findings", self.read("reports-out/test/findings.json"))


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


class Names(Project):
    NAMES = ("orders/lock", "billing/lock", "orders-lock", "订单", "账单", "замок", "склад", "a b", "a#b", "a%41", "a?b",
             "it's \"$x\" & <y>", "-x", "-d/y", "index", "x" * 249 + "1", "x" * 249 + "2", "锁" * 83, "a long name " * 12)

    def write_all(self, lock):
        for name in self.NAMES:
            self.write(name + ".json", lock)

    def check_links(self):
        for page in (self.work / "reports-out").rglob("*.html"):
            for link in re.findall(r'<a [^>]*href="([^"#][^"]*)"', page.read_text()):
                self.assertTrue((page.parent / unquote(urlsplit(html.unescape(link)).path)).is_file(), link)

    def test_each_file_gets_its_own_reports_and_replay(self):
        self.write_all(BROKEN)
        for options in ([], ["--save-in=saved"]):
            output = self.holdfast("test --max-faults 0", *options, status=1)
            self.check_links()
            self.assertEqual(len(list(self.work.glob("reports-out/test/*.evidence"))), len(self.NAMES))
            cases = [one.get("name") for one in ElementTree.XML(self.read("reports-out/test/junit.xml")).iter("testcase")]
            self.assertCountEqual(cases, set(cases))

            tested = {re.search(r"Testing (.*)\.json", self.holdfast("test", *words, status=1))[1]
                      for words in replays(output)}
            self.assertCountEqual(tested, self.NAMES)

    def test_each_file_gets_its_own_baseline(self):
        for name in ("a/lock", "b/lock", "-x", "锁" * 83, "锁" * 82 + "钥"):
            self.write(name + ".json", GOOD)
        self.holdfast("test --update")
        self.assertEqual(len(list(self.work.rglob("*.baseline.json"))), 5)
        self.holdfast("test", *re.findall("test (.*)", self.holdfast("list --files .")))

    def test_each_scenario_gets_its_own_page(self):
        self.write_all(GOOD)
        self.holdfast("run . --seeds 1")
        self.check_links()
        self.assertEqual(len(list(self.work.glob("reports-out/*-seed-*.html"))), len(self.NAMES))

    def test_separate_tests_can_save_in_one_folder(self):
        for file in ("orders/lock.json", "billing/lock.json"):
            self.write(file, BROKEN)
            output = self.holdfast("test --fail-fast --save-in saved", file, status=1)
            self.assertIn("Testing " + file, self.holdfast("test", *replays(output)[0], status=1))


class Replays(Project):
    def test_replay_of_a_ci_log_works_in_another_checkout(self):
        runner = self.work / "runner"
        for checkout in (".", "runner"):
            self.write(checkout + "/my app/lock.json", GOOD)
        options = ["--budget=900runs", "--seed=7", "--set", "lock.protocol=bare-del"]
        log = subprocess.run([PROGRAM, "test", runner, "--fail-fast", "--save-in", runner / "saved", *options],
                             cwd=runner, env=ENVIRONMENT | {"CI": "true"}, text=True, capture_output=True).stdout
        shutil.rmtree(runner)
        self.assertEqual(replays(log), [["my app/lock.json", *options]], log)
        self.assertIn("deleted-by-non-owner", self.holdfast("test", *replays(log)[0], status=1))

    def test_search_takes_the_place_of_a_missing_finding(self):
        self.write("lock.json", BROKEN)
        command = "test lock.findings/deleted-by-non-owner.json"
        self.assertIn("a search of lock.json takes its place", self.holdfast(command, status=1))
        self.assertIn("VIOLATED", self.holdfast(command, status=1))
        self.holdfast("test other.findings/deleted-by-non-owner.json", status=2)


if __name__ == "__main__":
    unittest.main()
