"""Follows the README and the tutorial as a reader would, and compares the output that they show.

The `bash` commands build the project, so clean_root.sh and the workflow test run those.
"""

import os
import re
import shutil
import subprocess
from pathlib import Path

import pytest
import redis
from harness.applications import SYSTEM_PATH
from harness.program import BUILD, ROOT

README = (ROOT / "README.md").read_text()
TUTORIAL, RUNNERS = (ROOT / "scenarios/docs/tutorial.md").read_text().split("\n## 6. ")


def section(title, page=README):
    return re.search(rf"^#+ {title}\n.*?(?=^##)", page, re.M | re.S)[0]


def manual(name):
    return (ROOT / "scenarios/docs" / name).read_text()


LIBRARY_SECTION = section("Find one yourself", manual("results.md"))
SCENARIO_SECTION = section("Run scenario files")
CI_SECTION = section("Keep a safety suite in CI")
# Matches a fenced block, or inline code with the words that make it a new file.
PARTS = re.compile(r"^```(\w*)\n(.*?)^```|([Ss]ave\s+this\s+as\s+)?`([^`]+)`", re.M | re.S)

# The pages show redis-py 4. Later versions open a connection with two more round trips, each below 1 ms.
TOLERANCE_MS = 0 if redis.VERSION[0] < 5 else 2


def normalized(text):
    """Removes line wrapping, and what depends on the machine in a result line."""
    return re.sub(r"(?<=run)s? [\d.]+ s(?= )| \(retried\)| \[(Redis|Valkey) [\d.]+]", "", " ".join(text.split()))


def is_excerpt(shown, output):
    """Returns whether the output contains the text, with times that are within TOLERANCE_MS."""
    time = r"(\d+\.\d{3}) s\b"
    parts = re.split(time, normalized(shown))
    words, times = parts[::2], parts[1::2]
    return any(
        all(round(1000 * abs(float(a) - float(b))) <= TOLERANCE_MS for a, b in zip(times, match.groups()))
        for match in re.finditer(time.join(map(re.escape, words)), normalized(output))
    )


class Reader:
    def setup_method(self):
        self.commands = 0
        self.file, self.is_new = None, False  # The file that the text has named last.

    def execute(self, command, status=0):
        """Returns the command's output."""
        print("$", command, flush=True)
        self.commands += 1
        result = subprocess.run(["bash", "-ec", command], capture_output=True, text=True)
        assert result.returncode == status, result.stdout + result.stderr
        return result.stdout

    def follow_console(self, text):
        command, _, shown = text.removeprefix("$ ").partition("\n")
        output = self.execute(command, status=int("BUG:" in shown or "failed:" in shown))
        for part in re.split(r"^\.\.\.\n", shown, flags=re.M):
            assert is_excerpt(part, output), f"{part}is not in:\n{output}"

    def apply_diff(self, text):
        lines = text.splitlines()
        old, new = ("\n".join(line[1:] for line in lines if line[0] != other) for other in "+-")
        assert self.file.read_text().count(old) == 1
        self.file.write_text(self.file.read_text().replace(old, new))

    def follow_block(self, language, text):
        if self.is_new:
            self.file.write_text(text)
        elif language == "python":  # An excerpt.
            for paragraph in text.split("\n\n"):
                assert paragraph in self.file.read_text()
        elif language == "diff":
            self.apply_diff(text)
        elif language == "console":
            self.follow_console(text)
        elif language == "sh" and not text.startswith("bash "):
            self.execute(text)
        self.is_new = False

    def follow(self, text, commands):
        for script in re.findall(r"bash (\S+\.sh)", text):
            assert (ROOT / script).exists()
        for language, block, save, inline in PARTS.findall(text):
            if block:
                self.follow_block(language, block)
            elif re.fullmatch(r"[\w.-]+\.(py|json|conf|yaml)", inline):
                self.file, self.is_new = Path(inline), bool(save)
            elif re.fullmatch(r"holdfast (?!list)\w+", inline):  # The text only names the command.
                self.execute(inline + " --help")
            elif re.match(r"holdfast\s", inline):
                self.execute(normalized(inline))
        assert self.commands >= commands


class TestSimulated(Reader):
    def test_readme_shows_a_real_report(self):
        self.follow(section("Read a violation report"), commands=1)

    def test_index_of_symptoms_names_scenarios_that_fail_and_their_fixes(self):
        index = section("Start from a symptom", (ROOT / "scenarios/README.md").read_text())
        pairs = re.findall(r"`([\w-]+)` \|.*`([\w-]+)` \|$", index, re.M)
        assert len(pairs) == index.count("\n|") - 2
        for cause, fix in pairs:
            assert "no violation" not in self.execute(f"holdfast run {cause} --seeds 20").splitlines()[0]
            assert self.execute(f"holdfast run {fix} --seeds 20").startswith("ok")

    def test_page_of_reports_has_real_output(self):
        page = (ROOT / "scenarios/docs/reports.md").read_text()
        self.follow(page, commands=1)

    def test_protocol_of_the_reference_blocks_the_lock(self):
        self.follow(manual("protocols.md"), commands=1)


@pytest.mark.long
class TestSlow(Reader):
    def test_commands_of_the_catalogue_pass(self):
        self.follow((ROOT / "scenarios/catalogue/README.md").read_text(), commands=1)

    def test_sweep_has_the_rates_of_its_page(self):
        Path("scenarios").symlink_to(ROOT / "scenarios")
        self.follow(manual("sweep.md"), commands=1)


@pytest.mark.applications
class TestApplications(Reader):
    def test_shop_has_the_bug_of_its_page(self):
        examples = ROOT / "scenarios/examples/applications"
        shutil.copytree(examples / "stock-python", "shop")
        shutil.copy(examples / "stock.sql", ".")
        os.chdir("shop")
        os.environ.update(SYSTEM_PATH)
        os.environ["PATH"] = f"{BUILD}:{os.environ['PATH']}"
        page = manual("applications.md")
        assert re.search(r"(?s)```python\n(.*?)```", page)[1] in Path("shop.py").read_text()
        self.follow_console(re.search(r"(?s)```console\n(.*?)```", page)[1])


@pytest.mark.live
class TestRealRedis(Reader):
    def test_first_screen_shows_the_results_of_the_first_command(self):
        shown = re.search(r"^```text\n(.*?)^```", README, re.M | re.S)[1].splitlines()
        names = re.findall(r"^compare (\S+)", (ROOT / "scenarios/run.sh").read_text(), re.M)
        output = self.execute(f"holdfast run {' '.join(names)} --world both")
        assert sorted(map(normalized, shown)) == sorted(map(normalized, re.findall("^ok .*", output, re.M)))

    def test_scenario_runs_in_both_worlds(self):
        self.follow(SCENARIO_SECTION, commands=2)

    @pytest.mark.long
    def test_guide_to_scenarios_loses_a_lock_in_both_worlds(self):
        Path("mylock.json").write_text('{"servers": {"n1": {}}, "lock": {"ttl": "10s"}}')
        self.follow(manual("run.md"), commands=2)


@pytest.mark.drivers
class TestDrivers(Reader):
    def test_tutorial_goes_from_red_to_green(self):
        self.follow(TUTORIAL, commands=5)

    def test_readme_goes_from_a_met_requirement_to_a_missed_one(self):
        del os.environ["HOLDFAST_PYTHON"]  # It would replace the pinned redis-py with Debian's.
        self.follow(CI_SECTION, commands=3)

    def test_ci_guide_goes_from_green_to_red_and_back(self):
        guide = (ROOT / "scenarios/docs/ci.md").read_text()
        self.follow(guide.replace("`holdfast test`", ""), commands=3)
        self.execute("holdfast test")

    def test_page_of_results_finds_the_bug_in_redsync(self):
        self.follow(LIBRARY_SECTION, commands=1)

    def test_runner_fails_with_the_finding_and_passes_without_one(self):
        self.follow(RUNNERS, commands=0)
        for protocol, status in (("get-then-del", 1), ("set-nx-px", 0)):
            lock = f'{{"servers": {{"n1": {{}}}}, "lock": {{"protocol": "{protocol}", "ttl": "1s"}}}}'
            Path("mylock.json").write_text(lock)
            output = self.execute("/usr/bin/python3 -m pytest test_locks.py", status)
            assert ("BUG: deleted-by-non-owner" in output) == (status == 1)
