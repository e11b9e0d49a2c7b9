"""Weaknesses and design limits fail only with --strict, and get a page only with --explain."""

import os

import pytest
from harness.files import saved_findings, write_lock
from harness.program import holdfast


@pytest.mark.fixes(False)
def test_design_limit_is_explained_only_on_request():
    write_lock("set-nx-px")
    for option in "", "--explain":
        assert holdfast(f"test --max-faults 0 {option}").limits == {"long-work"}
        assert os.path.exists("reports-out/test/lock-limit-long-work.html") == bool(option)


def test_design_limit_fails_only_on_request():
    write_lock("set-nx-px")
    search = "test --max-faults 0"
    holdfast(search)
    assert "Renew the lease with a watchdog" in holdfast(search, "--strict", status=1).text
    assert "long-work.json" in saved_findings()
    holdfast("test lock.findings/long-work.json", status=1)
    holdfast(search)


@pytest.mark.fixes(False)
def test_weakness_fails_only_on_request():
    write_lock("get-then-expire", ttl="30s")
    result = holdfast("test --faults pause")
    assert result.weaknesses == {"extended-by-non-owner"} and "Weakness extended-by-non-owner" in result.text
    holdfast("test --faults pause --strict", status=1)
    assert "extended-by-non-owner.json" in saved_findings()
