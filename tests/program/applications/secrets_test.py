"""Secrets stay out of an application's reports, and change no verdict."""

from pathlib import Path

import pytest
from harness.applications import JOB, python, run_app, shell

pytestmark = pytest.mark.applications


def test_secrets_and_invalid_utf8_merge_no_ids():
    clients = {"A": shell(r"echo job $QA; echo job $QB; printf 'job \351 1\njob \351 2\n'")}
    run_app(0, clients, {"job": "job (.*)"}, {"HOLDFAST_PASS_ENV": "Q*", "QA": "emails", "QB": "reports"})


def test_secrets_stay_out_of_reports():
    service = python("import socket; c = socket.create_server(('', 6379)).accept()[0]; c.send(b'+OK\\r\\n'); c.recv(99)")
    script = ("echo job 1 $PW $NODE_AUTH_TOKEN; redis-cli SET k $PW; redis-cli GET k; "
              "redis-cli -h cache AUTH $(echo MARKER | tr A-Z a-z); echo job 1")
    variables = {"PW": "marker-" * 5, "NODE_AUTH_TOKEN": "marker", "HOLDFAST_PASS_ENV": "PW"}
    result = run_app(1, {"a": shell(script)}, JOB, variables, services={"cache": service})
    assert "job 1 ***" in result.text
    for file in Path("reports-out").glob("**/*.json*"):
        assert "marker" not in result.text + file.read_text(), file


def test_ids_that_differ_only_in_a_password_are_two_jobs():
    result = run_app(0, {"A": shell("echo job a://u:$((6 * 7))@h; echo job a://u:1@h")}, {"job": "job (.*)"})
    assert "42@" not in result.text
