"""The set-up, the check and the job pattern of an application."""

import re
from pathlib import Path

import pytest
from harness.applications import BUY, COUNTS_MATCH, JOB, SYSTEM_PATH, run_app, search_app, shell, write_app
from harness.program import assert_golden, holdfast, write

pytestmark = pytest.mark.applications


def test_check_may_fail_with_its_exit_code_too():
    check = ["sh", "-c", "echo false $DATABASE; exit 1"]
    assert "failed: false reason" in run_app(1, {"A": shell("echo job")}, {"job": "job", "check": check}).text


def test_check_waits_for_work_that_is_under_way():
    slow = "echo job; redis-cli SET n 1; sleep 5; redis-cli SET done 1"
    run_app(0, {"A": shell(slow)}, {"job": "job", "check": COUNTS_MATCH})


def test_mistakes_in_the_set_up_get_one_error():
    job = {"job": "(job)"}
    for code, client, app, error in [
        (3, {"command": ["no-such-program"]}, job, "ended with exit 127 without any fault"),
        (3, shell("redis-cli -h api.example.com PING"), job, 'looks up api.example.com, but'),
        (3, shell("redis-cli -h db PING"), job, 'declare it in "services"'),
        (3, shell("redis-cli PFADD k v"), job, "a program uses the command PFADD"),
        (2, shell("echo job"), {**job, "check": ["echo", "fine"]}, "gave no result"),
        (2, shell("echo job"), {**job, "check": "retrun"}, "Error compiling script"),
        (2, shell("echo job"), {"job": "job"}, '"app" checks nothing'),
        (3, shell("echo job"), {**job, "setup": ["false"]}, "could not be set up"),
        (2, shell("true", requests=[{"send": "GET /"}]), job, "the first request needs an interval"),
        (2, shell("true", requests={**BUY, "headers": {"A": "b\nc"}}), job, "a value of one line"),
        (2, shell("true", requests={**BUY, "headers": {"content-length": "1"}}), job, "remove it"),
        (2, shell("echo job"), {"job": "(job"}, "no valid regular expression")]:
        assert error in run_app(code, {"A": client}, app).text


def test_programs_need_trust():
    run_app(0, {"A": shell("echo job")}, {"job": "(job)"})
    assert "pass --allow-exec" in holdfast("run app.json", status=2, env=SYSTEM_PATH).text


def test_set_up_fills_redis_before_each_run():
    app = {"setup": ["sh", "-c", "redis-cli -n 2 SET n $(redis-cli -h n1 INCRBY a 7)"], "job": "job 8",
           "check": "return redis.call('GET', 'a') == '7'"}
    run_app(0, {"A": shell("echo job $(redis-cli -a any -n 2 INCR n)")}, app, seeds=2, min_checked=1)


def test_error_reply_to_the_set_up_stops_the_test():
    app = {"job": "(job)", "setup": ["redis-cli", "HSET", "stock", "3"]}
    assert_golden("set_up_got_an_error", search_app(3, {"A": shell("echo job")}, app).paragraph("HSET"))


def test_set_up_runs_in_the_folder_of_its_file():
    write_app({"A": shell("echo job $(redis-cli GET n)")}, {"job": "(job) 7", "setup": ["sh", "fill.sh"]})
    Path("sub").mkdir()
    write("sub/fill.sh", "redis-cli SET n 7")
    Path("app.json").rename("sub/app.json")
    holdfast("run sub/app.json --allow-exec", env=SYSTEM_PATH)


def crash_after(nth):
    return [{"crash": "A", "on": {"client": "A", "point": "command_sent", "nth": nth}, "restart_after": "100ms"}]


def test_check_that_cannot_read_damaged_data_fails():
    clients = {"A": shell("echo job; [ $(redis-cli SETNX n '{') = 0 ] || redis-cli SET n 1")}
    app = {"job": "job", "check": "return cjson.decode(redis.call('GET', 'n'))"}
    assert re.search("no result.*breaks-after-crash", run_app(1, clients, app, faults=crash_after(1)).text)


def test_patterns_see_whole_lines_and_always_end():
    assert "ran it again" in run_app(1, {"a": shell("printf '%9000s job 7\\n' x", count=2)}, JOB).text
    for pattern in r"^(\w+ ?)+ done", "^" + "(" * 30 + "." + ")" * 30 + "*$":
        run_app(0, {"a": shell("printf '%01990d.\\n' 0; echo 7 done")}, {"job": pattern})
