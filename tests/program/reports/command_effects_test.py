"""Commands that run in the same instant keep their own effects."""

import pytest
from harness.locks import driver, run, works
from harness.program import LOCKS


@pytest.mark.parametrize("lock", [driver("pipelined_lock"), pytest.param(
    {"driver": str(LOCKS / "regressions/unawaited-delete.js")}, marks=pytest.mark.drivers)])
def test_only_the_delete_is_said_to_delete(lock):
    result = run(lock, clients={"A": works("3s", "0s", "0s") + works("300ms", "0s", "0s")[1:], "B": works("1.5s", "2.5s")},
                 faults=[{"partition": ["A", "n1"], "mode": "buffer", "at": "2.9s", "for": "200ms"}])
    assert result.bugs == {"deleted-by-non-owner"}
    rows = result.scenarios[0]["violations"][0]["explanation"]["run"]["rows"]
    blamed = [row["text"] for row in rows if row.get("is_faulty") or "deleted" in row["text"]]
    assert blamed and all("DEL" in text for text in blamed)
