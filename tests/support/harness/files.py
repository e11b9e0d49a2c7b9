"""Writes lock files and copies of catalogue scenarios, and reads saved findings."""

from pathlib import Path

from harness.locks import ONE_SERVER
from harness.program import CATALOGUE, read, write


def write_lock(protocol, file="lock.json", ttl="2s"):
    write(file, {"servers": ONE_SERVER, "lock": {"protocol": protocol, "ttl": ttl}})


def copy_scenario(name, file, old="", new=""):
    """Copies a scenario of the catalogue, with `new` in place of the first `old`."""
    text = read(next(CATALOGUE.rglob(f"{name}.json")))
    assert old in text
    write(file, text.replace(old, new, 1))


def saved_findings():
    """Returns the text of each saved finding of lock.json, by file name."""
    return {file.name: read(file) for file in Path("lock.findings").iterdir()}
