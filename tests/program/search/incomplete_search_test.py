"""A search that does not finish its plan cannot pass."""

from harness.files import write_lock
from harness.program import holdfast, read

PAGE = "reports-out/test/index.html"


def test_budget_that_cuts_the_plan_short_fails():
    write_lock("set-nx-px", ttl="1s")
    cut = holdfast("test --budget 20runs", status=1)
    assert not cut.searches[0]["complete"] and "not run" in read(PAGE)
    assert "failed: lock.json: the search ended after 20 of its" in cut.text
    assert "planned runs; raise or remove --budget" in cut.text

    assert holdfast("test").searches[0]["complete"]
    assert "<th>late reply</th>" in read(PAGE) and "not run" not in read(PAGE)


def test_search_fails_if_no_run_finishes():
    write_lock("bare-del", ttl="8000h")  # The generated runs would be longer than a scenario may be.
    text = holdfast("test --budget 3runs", status=1).text
    assert "Lower lock.ttl" in text and "no run finished" in text
