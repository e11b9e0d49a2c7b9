"""A search of a file that has clients and faults."""

from harness.files import copy_scenario, saved_findings
from harness.program import holdfast


def test_search_keeps_the_clients_and_replaces_the_faults():
    copy_scenario("bare-del", "lock.json")
    assert "The search replaces the file's" in holdfast("test lock.json --budget 100runs", status=1).text
    assert "jobs/42" in saved_findings()["deleted-by-non-owner.json"]
