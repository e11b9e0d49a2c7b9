"""A page names whom it is about, and says only what its own run shows."""

import html
import re
from pathlib import Path

import pytest
from harness.files import write_lock
from harness.locks import ONE_SERVER, driver, works
from harness.program import holdfast, read, run_scenario, write
from harness.tables import DURABLE, PLAIN, REPLICATED, assert_worse, record_rows, table, with_lock


def text_of(markup):
    return " ".join(html.unescape(re.sub("<[^>]*>", " ", re.sub(r"(?s)<(script|style)>.*?</\1>", "", markup))).split())


def page_of(scenario):
    return read(holdfast("run --seeds 1", scenario).scenarios[0]["violations"][0]["page"])


def bars(page, label):
    return [(int(begin), int(end)) for begin, end in re.findall(rf'data-ns="(\d+) (\d+)"[^>]*><\w>{label}<', page)]


@pytest.mark.parametrize("scenario, clause", [
    ("tokens-need-close-clocks", ", and stock rejected a write of B, the later holder."),
    ("gc-pause-fenced", ", but stock rejected a write of A, the earlier holder.")])
def test_headline_says_whose_access_was_rejected(scenario, clause):
    assert f"at the same time{clause}</h1>" in page_of(scenario)


def test_clock_that_turns_the_tokens_round_is_needed():
    assert "not needed" not in text_of(page_of("tokens-need-close-clocks"))


def test_advice_for_a_resource_that_fences_only_writes_names_the_reads():
    assert "What to do: stock checks fencing tokens only on writes. It must check them on reads too." in text_of(
        page_of("gc-pause-fenced-writes-only"))


@pytest.mark.parametrize("scenario", ["sentinel-failover-fenced", "failover-loses-lock"])
def test_stalled_replication_ends_with_the_role_of_its_link(scenario):
    page = page_of(scenario)
    promotion = max(begin for begin, _ in bars(page, "master"))
    changes_of_role = {promotion} | {begin for begin, _ in bars(page, r"replica of \w+") if begin > 0}
    (_, end), = bars(page, "replication stalled")
    assert promotion > 0 and end in changes_of_role


@pytest.mark.parametrize("servers, labels", [(ONE_SERVER, ["A's key lost"]), (DURABLE, [])])
def test_lost_key_is_named_after_its_owner(servers, labels):
    write("case.json", PLAIN | {"servers": servers, "clients": {"A": works("3s"), "B": works("1s", "1500ms")},
                                "faults": [{"restart": "n1", "at": "1s"}]})
    trace, = holdfast("run case.json --seeds 1 --trace", status=(0, 1)).scenarios[0]["traces"]
    assert re.findall("<b>([^<]*key lost)</b>", html.unescape(read(trace["page"]))) == labels


@pytest.mark.parametrize("key", ["/var/lock", "/etc/passwd", "{here}/case.json"])
def test_key_that_is_named_like_a_file_keeps_its_name(key):
    key = key.format(here=Path.cwd())
    steps = [{"acquire": key, "wait": "9s"}, {"work": "3s"}, {"release": key}]
    result = run_scenario({"servers": ONE_SERVER, "lock": {"ttl": "1s", "watchdog": False}, "seeds": 1,
                           "clients": {"A": steps, "B": steps}}, status=1)
    for report in text_of(read(result.scenarios[0]["violations"][0]["page"])), read("reports-out/report.md").replace("\\", ""):
        assert f'held the lock "{key}"' in report


def test_round_trip_is_no_blocked_lock():
    assert "Lock blocked" not in page_of("gc-pause")


def test_headline_counts_only_the_files_that_fail():
    for name, protocol in ("a", "bare-del"), ("b", "bare-del"), ("c", "set-nx-px"):
        write_lock(protocol, f"{name}.json")
    holdfast("test --max-faults 0 --fail-fast", status=1)
    assert "Failed: 2 of 3 files" in text_of(read("reports-out/test/index.html"))


def test_pages_of_a_bug_have_the_words_of_its_log():
    write_lock("setnx-only")
    finding = holdfast("test --faults crash --fail-fast", status=1).findings[0]
    assert f"Id {finding['id']}" in text_of(read("reports-out/test/index.html"))
    for file in Path("reports-out/test").glob("lock-*.html"):
        steps = re.search(r'(?s)<section class="card" id="causes">.*?</ol>', read(file))[0]
        assert "&lt;#" not in steps and not re.search(r"<b>progress \d", read(file))


def test_design_limit_beside_a_safe_row_shows_the_fault_that_it_needs():
    master = {"sentinels": 3, "down_after": "5s", "config": {"min-replicas-to-write": 0}}  # Such a server evicts nothing.
    write("lock.json", {"servers": {"n1": master, "n2": {"replica_of": "n1"}, "n3": {"replica_of": "n1"}},
                        "lock": {"ttl": "10s"}, "work": "3s"})
    holdfast("test --faults flush")
    assert table()["eviction"]["one_holder"]
    assert re.search(r"<b>eviction causes two holders</b> <small>after: flush n1", read("reports-out/test/index.html"))


def test_form_that_gets_worse_alone_has_its_change_and_its_run():
    lock = {"servers": REPLICATED | {"n3": {"replica_of": "n1"}}, "work": "8s",
            "lock": {"ttl": "10s", "watchdog": False, "replicas": 1}}
    record_rows(lock, "failover")
    assert_worse(with_lock(lock, replicas=0), "failover")
    page = read("reports-out/test/index.html")
    form = re.search(r'<p><a href="([^"]*)">yes → no</a> <small>all replicas lag', page)[1]
    assert f'<dt>Run</dt><dd><a href="{form}">' in page and Path("reports-out/test", form).exists()


@pytest.mark.fixes(False)
def test_output_of_a_missed_requirement_has_the_line_of_the_error():
    # A lock that drops a late grant is blocked for longest by a hung server, in a run without an error.
    lock = driver("many_mistakes", watchdog=True, mistakes="accepts-late-reply") | {"ttl": "2s"}
    write("lock.json", {"servers": ONE_SERVER, "lock": lock, "work": "1s", "max_blocked": {"outage": "1ms"}})
    result = holdfast("test --row outage --jobs=1", status=1)
    assert re.search(r"(?s)\noutput .*Traceback.* A: redis.exceptions.\w+Error", result.output)
