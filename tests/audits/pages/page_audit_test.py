"""Audits pages: a sample from their markup by default, and the catalogue and ten tables in Chromium as long tests."""

import sys

import page_audit
import pytest
from harness.locks import ONE_SERVER
from harness.program import CATALOGUE, ROOT, write
from page_audit import audit, pages_of_scenarios, pages_of_table, views_from_browser, views_from_markup

sys.path.append(str(ROOT / "tests/audits/table"))
from lock_files import draw_lock_file  # noqa: E402

DURABLE = {"persistence": "aof_always"}
WAITS_FOR_ALL = {"servers": {"m": DURABLE, "r1": {"replica_of": "m", **DURABLE}, "r2": {"replica_of": "m", **DURABLE}},
                 "lock": {"ttl": "10s", "replicas": 2}, "work": "3s"}
SINGLE = {"servers": ONE_SERVER, "lock": {"ttl": "10s"}, "work": "3s"}


def test_sample_of_the_catalogue():
    pages = pages_of_scenarios("gc-pause", "gc-pause-fenced", "gc-pause-fenced-writes-only", "tokens-need-close-clocks",
                               "setnx-only-crash", "semaphore-count-then-add", "acquire-reply-lost")
    assert len(pages) >= 7 and not audit(pages, views_from_markup(pages))


@pytest.mark.parametrize("lock", [SINGLE, WAITS_FOR_ALL], ids=["single", "replicas"])
def test_each_cell_opens_a_run_that_shows_it(lock):
    write("lock.json", lock)
    pages = pages_of_table("lock.json")
    assert not audit(pages, views_from_markup(pages))


@pytest.mark.long
@pytest.mark.parametrize("topic", sorted(folder.name for folder in CATALOGUE.iterdir() if any(folder.glob("*.json"))))
def test_catalogue_in_a_browser(topic):
    pages = pages_of_scenarios(CATALOGUE / topic)
    assert pages and not audit(pages, views_from_browser(pages))


@pytest.mark.long
@pytest.mark.parametrize("number", range(10))
def test_generated_table_in_a_browser(number):
    write("lock.json", draw_lock_file(number))
    pages = pages_of_table("lock.json")
    assert not audit(pages, views_from_browser(pages))


@pytest.mark.parametrize("change", [
    {"badge": "no violation"}, {"badge": "two holders and a crash"}, {"headline": "Clients A and C held the lock"},
    {"headline": "stock rejected a write of B"}, {"headline": "The lock never had two holders: A held it for 1 s."},
    {"headline": "The lock was blocked for 5 s"}, {"ticks": 1},
    {"labels": [[{"at": 1, "x": 9}, {"at": 2, "x": 5}]]}, {"lanes": [[{"kind": "mark", "at": 7, "x": 0, "link": "e0"}]]}])
def test_untrue_page_is_refuted(change):
    pages = pages_of_scenarios("gc-pause")
    (view,), = views_from_markup(pages)
    assert audit(pages, [[view | change]])


def test_cell_with_another_figure_is_refuted():
    page, = pages_of_scenarios("gc-pause")
    assert not page_audit.shows_cell("pause", 2, "5 s", "the lock was blocked for 5 s", page.run)
    assert page_audit.shows_cell("pause", 0, "up to 6 s", "", page.run)
