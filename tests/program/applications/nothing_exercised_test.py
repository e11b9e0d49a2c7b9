"""A test that has exercised nothing must not pass."""

import re

import pytest
from harness.applications import BUY, COUNTS_MATCH, COUNT_FOR_USER, SYSTEM_PATH, python, run_app, search_app, shell, web
from harness.program import assert_golden, holdfast, write

pytestmark = pytest.mark.applications
SELL = """
        store.incr("rate")
        if headers["Authorization"] != "ann":
            return 200, "log in first"
        return 200, str(store.incr("sold"))"""


@pytest.mark.parametrize("check", ["return not redis.call('GET', 'sold')", ["sh", "-c", "echo true $(redis-cli GET sold)"]])
def test_check_must_read_something_that_changes(check):
    result = search_app(2, {"shop": web(SELL, requests=BUY)}, {"check": check}, until="500ms")
    assert re.search(r"reads only sold, .* changes to rate\. .* 200 POST /buy log in first", result.text)


def test_passing_test_shows_what_it_exercised():
    shop = web(SELL, requests={**BUY, "headers": {"Authorization": "ann"}})
    for check in "return redis.call('EXISTS', 'other', 'sold')", "return redis.call('EXISTS', 'so' .. 'ld')":
        result = search_app(0, {"shop": shop}, {"check": check}, "--max-faults=0", until="500ms")
        assert re.search(r"changes to rate and sold\. Of the requests, \d got status 200\. For example: 200 POST /buy 1", result.text)


def test_table_that_no_statement_names_may_change_through_a_trigger():
    tables = "create table log (n int); create table stock (n int);"
    trigger = ("create function sell() returns trigger as 'begin insert into stock values (1); return new; end' "
               "language plpgsql; create trigger t after insert on log execute function sell();")
    for code, schema in (2, tables), (0, tables + trigger):
        write("a.sql", schema)
        search_app(code, {"A": shell("psql -c 'insert into log values (1)'; echo job")},
                   {"job": "job", "check": ["psql", "-XAtc", "select count(*) < 9 from stock"]}, "--max-faults=0",
                   services={"db": {"postgresql": "a.sql"}}, until="500ms")


def test_changes_count_however_they_are_made_and_read():
    worker = {"A": shell(r"printf 'MULTI\nINCR n\nEXEC\n' | redis-cli; echo job")}
    for check in "return redis.call('GET', 'n')", "local get = redis.call; redis.call('GET', 'k'); return get('GET', 'n')":
        search_app(0, worker, {"job": "job", "check": check}, "--max-faults=0", until="500ms")


def test_script_must_finish():
    script = python("import time, urllib.request as u; u.urlopen('http://shop', b''); time.sleep(9)")
    clients = {"shop": web("return 200, str(store.incr('n'))"), "user": script}
    assert_golden("script_did_not_finish", search_app(2, clients, {"check": "return 1"}).paragraph("finished"))


def test_search_shows_the_responses_if_none_succeeds():
    result = search_app(2, {"shop": web(COUNT_FOR_USER, requests=BUY)}, {"check": COUNTS_MATCH}, until="1s")
    assert re.search(r"\d got status 401. For example: 401 POST /buy log in first", result.text)
    assert 'increase "until"' in search_app(2, {"shop": shell("sleep 9", requests=BUY)}, {"check": "return 1"}).text


def test_search_refuses_a_request_that_always_fails_beside_one_that_works():
    def shop(status, **keys):
        return web(f"return (200, str(store.incr('n'))) if path == '/hold' else ({status}, 'no')", **keys)

    requests, app = [{**BUY, "send": "POST /hold"}, {"send": "POST /buy/$N"}], {"check": "return 1"}
    result = search_app(2, {"shop": shop(404, requests=requests)}, app, until="1s")
    assert re.search(r"an error every time.* [2-9] got status 404. For example: 404 POST /buy/1 no", result.text)
    search_app(0, {"shop": shop(409, requests=requests)}, app, "--max-faults=0", until="500ms")

    script = python("import http.client\n"
                    "for request in 'GET /ready', 'POST /hold', 'POST /buy':\n"
                    "  shop = http.client.HTTPConnection('shop'); shop.request(*request.split()); shop.getresponse().read()")
    assert "401 POST /buy no" in search_app(2, {"shop": shop(401), "user": script}, app, until="1s").text


def test_search_refuses_requests_that_succeed_without_changing_data():
    shop = web("store.get('session'); return 200, 'log in first'", "store.set('stock', 3)", requests=BUY)
    result = search_app(2, {"shop": shop}, {"check": "return 1"}, until="500ms")
    assert re.search(r"no request changed data.* 200 POST /buy log in first", result.text)
    worker = shell("sleep 0.4; redis-cli DECR stock")
    search_app(0, {"shop": shop, "worker": worker}, {"check": "return 1"}, "--max-faults=0", until="500ms")


def test_search_that_never_sees_the_key_is_not_green():
    run_app(1, {"A": shell("echo job")}, {"job": "(job)", "key": "mistyped"})
    assert "no run had evidence for non-owner-write" in holdfast("test", status=1, env=SYSTEM_PATH).text


def test_run_without_a_job_is_not_ok():
    assert "no job ran" in run_app(1, {"A": shell("sleep 9")}, {"job": "job", "check": "return true"}).text
