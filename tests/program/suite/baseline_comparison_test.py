"""When a row counts as worse or better than in the baseline, and how that is reported."""

import re
import shutil
from pathlib import Path
from xml.etree import ElementTree

import pytest
from harness.program import holdfast, read, read_json, write
from harness.tables import BASELINE, FENCED, PLAIN, REPLICATED, assert_worse, record, record_rows, rows_that_are, table, with_lock

pytestmark = pytest.mark.fixes(False)


def test_harm_fails_only_against_a_baseline():
    write("mylock.json", PLAIN)
    assert re.search(r"\neviction +no +data damaged", holdfast("test").output)
    assert not Path(BASELINE).exists()


def test_better_result_and_new_row_pass():
    short = FENCED | {"work": "500ms"}
    record(with_lock(short, fencing=False))
    write("mylock.json", short | {"servers": REPLICATED})
    result = holdfast("test --row all")
    assert re.search(r"\neviction +no +data damaged -> protected .* better\n", result.output)
    assert "Not yet in the baseline: failover and split brain.\nRecord the new results" in result.output


def edit_baseline(edit):
    baseline = read_json(BASELINE)
    edit(baseline)
    write(BASELINE, baseline)


def test_figure_is_worse_only_beyond_the_resolution_but_every_change_is_shown():
    record(PLAIN)  # A crash blocks for about 10.2 s, and the lock tolerates a pause of almost 5 s.
    for row, cell, before, status in [("client crash", "blocked", 9, 0), ("client crash", "blocked", 8, 1),
                                      ("pause", "one_holder", 5.2, 0), ("pause", "one_holder", 5.4, 1)]:
        edit_baseline(lambda file: [form.update({cell: f"{before}s"})
                                    for name, form in file["rows"].items() if name.startswith(row)])
        assert f" {before} s -> " in holdfast("test --row", row, status=status).output


def test_worse_cell_may_be_a_correction_only_if_another_version_recorded_the_baseline():
    note = "may be a corrected measurement"
    record(PLAIN)
    edit_baseline(lambda file: file["rows"]["client crash"].update(blocked="5s"))
    assert note not in holdfast("test --row", "client crash", status=1).text
    edit_baseline(lambda file: file["versions"].update(Holdfast="0.9.0"))
    assert note in holdfast("test --row", "client crash", status=1).text
    assert note not in holdfast("test --row eviction").text


def test_directive_that_was_recorded_in_another_spelling_has_not_changed():
    record_rows(PLAIN | {"servers": {"n1": {"config": {"notify-keyspace-events": "KEA"}}}}, "eviction")
    edit_baseline(lambda file: file["settings"].update({"servers.n1.config.notify-keyspace-events": "EAK"}))
    assert "Changed since" not in holdfast("test --row eviction").text
    edit_baseline(lambda file: file["settings"].update({"servers.n1.config.notify-keyspace-events": "Ex"}))
    assert "Changed since" in holdfast("test --row eviction").text


def test_filter_compares_only_its_own_rows():
    record(FENCED)
    write("mylock.json", with_lock(FENCED, fencing=False))
    holdfast("test --faults drop_reply")
    assert "pause" not in table()
    holdfast("test --faults pause", status=1)


@pytest.mark.long
def test_row_with_filtered_runs_does_not_count_as_better():
    # A minority also fails in other ways than by a crash, and these runs cannot rule out their harm.
    record({"servers": {"n1": {}, "n2": {}, "n3": {}}, "lock": {"algorithm": "redlock", "ttl": "2s"}})
    assert re.search(r"\nminority outage .* partly tested\n", holdfast("test --faults crash").output)
    assert not rows_that_are("better")


def test_every_resource_needs_its_fencing():
    guarded = {"orders": {"fencing": True}, "stock": {"fencing": True, "start": 5, "checked_by": ["oversold"]}}
    record_rows(FENCED | {"guarded": guarded}, "pause")
    for name, resource in guarded.items():
        assert_worse(FENCED | {"guarded": guarded | {name: resource | {"fencing": False}}}, "pause",
                     f"guarded.{name}.fencing: true -> false", "data protected -> damaged")
        holdfast("run reports-out/test/mylock.evidence/pause.json")


def test_much_shorter_ttl_hides_no_stall():
    record_rows(with_lock(PLAIN, ttl="30s"), "no fault")
    holdfast("test --max-faults 0 --set lock.ttl=2s --set lock.retry=4s", status=1)
    assert "no fault" in rows_that_are("worse")


def test_failure_names_a_changed_version():
    record(FENCED)
    edit_baseline(lambda file: file["versions"].update(Holdfast="0.0.1"))
    holdfast("test --row pause")
    assert_worse(with_lock(FENCED, fencing=False) | {"servers": {"n1": {"version": "7.2"}}}, "pause",
                 'Holdfast: "0.0.1" -> ', '"Redis 8.0" -> "Redis 7.2"')


def test_row_that_no_longer_applies_is_worse():
    record(FENCED | {"servers": REPLICATED})
    result = assert_worse(FENCED, "failover", "no longer applies", 'servers.n2.replica_of: "n1" -> not set',
                          options=["--row", "all"])
    assert re.search(r"\nsplit brain +not tested +WORSE\n", result.output)

    record(FENCED)
    assert "split brain" not in read(BASELINE)


def test_reports_show_a_worse_row():
    record(FENCED)
    result = assert_worse(with_lock(FENCED, fencing=False), "pause", options=["--row", "all"])
    replay = re.search(r"replay +holdfast (.*)", result.output)[1]
    shutil.rmtree("reports-out")  # As on another machine than that of the log.
    assert "a lost update" in holdfast(replay, status=1).output
    holdfast("test", status=1)

    markdown = read("reports-out/test/report.md")
    assert r"| eviction | no | **data protected -\> damaged** |" in markdown
    assert r"lock.fencing: true -\> false" in markdown
    assert "title=WORSE%3A pause" in read("reports-out/test/annotations.txt")

    cases = {case.get("name"): case for case in ElementTree.parse(Path("reports-out/test/junit.xml")).iter("testcase")}
    for name, row in table().items():
        assert (cases[f"mylock: {name}"].find("failure") is not None) == (row["change"] == "worse")


def test_row_that_already_says_no_can_get_worse_in_one_form():
    lock = {"servers": REPLICATED | {"n3": {"replica_of": "n1"}}, "work": "8s",
            "lock": {"ttl": "10s", "watchdog": False, "replicas": 1}}
    record_rows(lock, "failover")
    result = assert_worse(with_lock(lock, replicas=0), "failover", "form all replicas lag", "before one holder, data safe")
    assert "  no  " in re.search(r"\nfailover .*WORSE\n", result.output)[0]


def test_one_cause_gets_one_block_after_the_changed_setting():
    lock = {"servers": {"n1": {}}, "lock": {"ttl": "2s", "watchdog": True}, "work": "3s"}
    record(lock)
    lines = holdfast("test --row all --set lock.watchdog=false", status=1).output.splitlines()
    assert lines[1] == "Changed since the baseline: lock.watchdog: true -> false."
    assert [line for line in lines if line.startswith(("MISSED", "WORSE"))] == ["MISSED: no fault"]
    assert any(line.startswith("  meaning ") for line in lines)
    assert any(line.startswith("  likewise     long work, pause, ") for line in lines)


def test_job_that_is_stopped_sooner_is_worse():
    lock = {"servers": {"n1": {}}, "lock": {"ttl": "1s", "max_hold": "5s"}, "work": "500ms"}
    record_rows(lock, "long work")
    assert_worse(with_lock(lock, max_hold="1s") | {"abort_on_loss": True}, "long work", "job unfinished")
