"""A stranger's files cannot make Holdfast read or write elsewhere. See .github/SECURITY.md."""

import os
from pathlib import Path

import pytest
from harness.locks import CORRECT, works
from harness.process import streams
from harness.program import holdfast, read, write

SECRET, VICTIM = "hunter2", "../victim.json"


@pytest.fixture(autouse=True)
def files(isolation):
    write(VICTIM, SECRET)
    write("s.json", CORRECT | {"seeds": 1})


def error_of(command):
    out, err = streams(command, status=2)
    assert SECRET not in out + err
    return err


def link(name, target):
    Path(name).parent.mkdir(parents=True, exist_ok=True)
    os.symlink(os.path.abspath(target), name)


def use_samples(file):
    write("s.json", CORRECT | {"seeds": 1, "clients": dict.fromkeys("AB", works({"samples": file}))})


def test_samples_outside_the_folder_need_permission():
    write("../times.txt", "100ms\n")
    os.symlink("../times.txt", "link.txt")
    os.symlink("..", "up")
    for file in "/proc/self/environ", "link.txt", "up/times.txt", "../times.txt":
        use_samples(file)
        assert "outside the scenario's folder" in error_of("run s.json")
    holdfast("run s.json --allow-exec")


def test_only_regular_files_are_read():
    os.mkfifo("fifo")
    for file in "fifo", "/dev/zero", ".", "s.json\0/x":
        use_samples(file)
        assert "expected a regular file" in error_of("run s.json --allow-exec")


@pytest.mark.parametrize("text", [SECRET, f'{{"{SECRET}": 1, "{SECRET}": 2}}', f'{{"a": "{SECRET}'])
def test_error_does_not_quote_an_included_file(text):
    write("own.json", f"\n{text}")
    assert "is not a protocol" in error_of("run s.json --set lock.protocol=own")
    use_samples("own.json")
    assert "own.json:2:1: a sample must be a duration" in error_of("run s.json")


def test_protocol_outside_the_folder_needs_permission():
    link("linked.json", VICTIM)
    for name in "../victim", "linked":
        write("s.json", CORRECT | {"lock": {"protocol": name}})
        assert "outside the scenario's folder" in error_of("run s.json")


def test_folder_search_follows_no_link_out_of_the_folder():
    link("suite/a.json", VICTIM)
    assert "links to a file outside its folder" in error_of("run suite")


def test_sentinel_name_cannot_be_a_path():
    write("s.json", CORRECT | {"servers": {"n1": {"sentinels": ["../../s1", "s2", "s3"]}, "r1": {"replica_of": "n1"}}})
    assert "is not a valid name" in error_of("run s.json")


@pytest.mark.parametrize("command, reports", [
    ("run", ["report.md", "index.html"]),
    ("run --shard 1/1", ["shard-1-of-1.json"]),
    ("sweep --vary lock.ttl=5s --seeds 2", ["sweep.csv", "sweep.html"]),
    ("test --max-faults 0", ["test/index.html", "test/s.evidence/no-fault.json"]),
])
def test_links_in_the_output_folder_are_replaced(command, reports):
    for name in reports:
        link(f"reports-out/{name}", VICTIM)
    os.mkfifo("reports-out/report.json")
    holdfast(command, "s.json")
    assert read(VICTIM) == SECRET
    assert SECRET not in [read(f"reports-out/{name}") for name in reports]


@pytest.mark.parametrize("name, command", [
    ("reports-out", "run"),
    ("reports-out/x", "run --junit reports-out/x/junit.xml"),
    ("s.findings", "test --budget 1runs"),
    ("reports-out/test", "test --budget 1runs"),
    ("reports-out/test/s.evidence", "test --max-faults 0"),
])
def test_link_to_another_folder_is_refused(name, command):
    os.mkdir("../elsewhere")
    link(name, "../elsewhere")
    assert f"{name} is a symbolic link" in holdfast(command, "s.json", status=(2, 3)).text
    assert not os.listdir("../elsewhere")


def test_output_folder_that_the_user_names_may_be_a_link():
    os.mkdir("../elsewhere")
    link("chosen", "../elsewhere")
    holdfast("run s.json --out chosen")
    assert os.path.exists("../elsewhere/report.json")
