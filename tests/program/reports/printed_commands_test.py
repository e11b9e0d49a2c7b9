"""Each command that a log or a page prints works when it is pasted, and leaves the report whole."""

import html
import os
import re
import subprocess
from pathlib import Path

import pytest
from harness.files import copy_scenario, write_lock
from harness.program import ROOT, holdfast, read, write
from harness.tables import PLAIN


def files_in(folder):
    return {file: file.read_bytes() for file in Path(folder).rglob("*")
            if file.is_file() and not file.is_relative_to(f"{folder}/replay")}


def paste_all(output, folder="reports-out"):
    """Pastes the commands of the log, the pages and the Markdown report. Returns what each has printed."""
    before = files_in(folder)
    commands = set(re.findall(r"(?m)^ *(?:replay|tested fix)? +(holdfast (?:run|test) .*)", output))
    for file in before:
        if file.suffix == ".html":
            commands.update(map(html.unescape, re.findall(r'<(?:code|pre)[^>]*>(holdfast \w+ [^<]* --out [^<]*)<', read(file))))
        if file.suffix == ".md":
            commands.update(re.findall(r"`(holdfast (?:run|test) .*?)`", read(file)))

    outputs = []
    for command in sorted(commands, reverse=True):
        pasted = subprocess.run(["bash", "-c", command], capture_output=True, text=True)
        assert pasted.returncode in (0, 1), command + pasted.stderr
        assert files_in(folder) == before, command
        outputs.append(pasted.stdout)
    return outputs


@pytest.mark.parametrize("folder", ["reports-out", "my reports"])
def test_commands_of_a_table(folder):
    write("lock.json", PLAIN | {"work": "3s", "survives": {"restart": True}})
    result = holdfast("test --row restart --row pause --out", folder, status=1)
    assert len(paste_all(result.output, folder)) >= 6


def test_commands_of_a_bug():
    write_lock("bare-del")
    outputs = paste_all(holdfast("test --max-faults 0 --fail-fast", status=1).output)
    assert outputs and all(one.endswith("failed: lock.json: deleted-by-non-owner\n") for one in outputs)


def test_commands_of_scenarios_and_of_their_replays():
    outputs = paste_all(holdfast("run gc-pause bare-del --set seeds=5 --explain").output)
    assert len(outputs) >= 3
    assert paste_all(holdfast("run gc-pause --set seeds=5 --explain --out reports-out/replay").output, "reports-out/replay")


def test_command_finds_a_scenario_outside_the_working_directory():
    copy_scenario("bare-del", "elsewhere/deep/case.json")
    file = Path("elsewhere/deep/case.json").resolve()
    os.mkdir("here")
    os.chdir("here")
    holdfast("run --seeds 1", file)
    assert any("VIOLATED" in one for one in paste_all(""))


def test_command_names_a_catalogue_scenario_unless_a_file_has_that_name():
    def replayed(argument):
        (scenario,) = holdfast("run --seeds 1", argument).scenarios
        return scenario["violations"][0]["replay"].split()[2]

    file = ROOT / "scenarios/catalogue/pauses/gc-pause.json"
    assert replayed("gc-pause") == replayed(file) == "gc-pause"
    copy_scenario("gc-pause", "gc-pause.json")
    assert replayed("gc-pause.json") == "gc-pause.json"
    copy_scenario("bare-del", "gc-pause")
    assert replayed(file) == str(file)
