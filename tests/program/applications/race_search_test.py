"""The loads and faults with which the search hits narrow windows."""

import re

import pytest
from harness.applications import (BUY, COUNTER, COUNTS_MATCH, COUNT_FOR_USER, STEPS, SYSTEM_PATH, python, run_app,
                                  search_app, shell, web)
from harness.program import holdfast, read_json

pytestmark = pytest.mark.applications
SELL_SLOWLY = """
        left = int(store.get("stock"))
        if left > 0:
            time.sleep(0.2)
            store.set("stock", left - 1)
        return 200 if left > 0 else 409, "done" """
STOCK = ["redis-cli", "SET", "stock", "3"]


def test_burst_finds_a_narrow_race_behind_a_login_and_its_finding_replays():
    requests = {**BUY, "every": "400ms", "headers": {"Authorization": "ann"}}
    result = search_app(1, {"shop": web(COUNT_FOR_USER, count=2, requests=requests)}, {"check": COUNTS_MATCH})
    assert "no-lock" in result.bugs
    assert read_json("app.findings/no-lock.json")["load"] == {"burst": 3}
    assert "no-lock" in holdfast("test app.findings/no-lock.json", status=1, env=SYSTEM_PATH).bugs


def test_lost_update_in_redis_is_a_weakness_until_the_check_counts_the_sales():
    clients = {"shop": web(SELL_SLOWLY, count=2, requests=BUY)}
    app = {"setup": STOCK, "check": "return tonumber(redis.call('GET', 'stock')) >= 0 and ARGV[1] == '200 POST /buy done'"}
    assert "no-lock" in run_app(0, clients, app, until="1s").weaknesses
    result = run_app(1, clients, {**app, "check": "return $SUCCEEDED <= 3"}, until="1s")
    assert "no-lock" in result.bugs
    assert re.search(r"\([456] of \d+ requests succeeded\).* GET stock -> (\d) .* GET stock -> \1 ", result.text)


def test_script_calls_the_copies_by_name_and_is_never_attacked():
    script = python("import http.client, os, redis\n"
                    "redis.Redis().strlen('code')\n"
                    "shop = http.client.HTTPConnection('shop' + os.environ['HOSTNAME'][-1])\n"
                    "for user in 'eve', 'ann', 'ann':\n"
                    "  shop.request('POST', '/buy', headers={'Authorization': user}); shop.getresponse().read()", count=2)
    slow = COUNT_FOR_USER.replace("+ 1)", "+ (time.sleep(0.1) or 1))")
    result = run_app(1, {"shop": web(slow, count=2, start="1s"), "user": script}, {"check": COUNTS_MATCH})
    assert "no-lock" in result.bugs
    assert re.search(r"shop1 #2 \S+ GET n -> nil", result.text)

    clients = {"shop": web("return 200, str(store.incr('n'))", count=2), "user": script}
    result = search_app(0, clients, {"check": "return tonumber(redis.call('GET', 'n')) >= $SUCCEEDED"},
                        "--faults=crash", "--explain", until="1s")
    assert "1 use of INCRBY n " in result.text


def test_check_may_call_a_copy_without_adding_a_response():
    check = python("import urllib.request as u; print(int(u.urlopen('http://A', b'').read()) == $SUCCEEDED + 2)")
    run_app(0, {"A": web("return 200, str(store.incr('n'))", requests=BUY)}, {"check": check["command"]})


def test_bug_that_needs_a_third_copy_says_so_and_replays():
    clients = {"w": shell("echo job $(($(redis-cli INCR turn) % 2))", count=2)}
    assert "needs a third copy" in search_app(1, clients, {"job": r"job (\d)"}).text
    assert "w3 ran" in holdfast("test app.findings/runs-once.json", status=1, env=SYSTEM_PATH).text


def test_check_that_counts_on_the_load_of_its_file_gets_no_other():
    search_app(0, {"w": shell("redis-cli INCR n; echo job", count=2)},
               {"job": "job", "check": "return redis.call('GET', 'n') == '2'"})
    search_app(0, {"A": web("return 200, str(store.incr('n'))", requests=BUY)}, {"check": "return $SUCCEEDED > 5"})


def test_only_a_strict_search_has_the_faults_for_weaknesses():
    apart = {"A": shell(COUNTER), "B": shell(COUNTER, start="1s")}, {"job": "job", "check": COUNTS_MATCH}
    result = search_app(0, *apart)
    assert "--strict adds" in result.text
    assert "breaks-after" not in result.text
    assert "breaks-after-pause" in search_app(1, *apart, "--strict").weaknesses


def test_default_search_has_the_faults_for_bugs():
    def copies(lock):
        return {"w": shell(f"while sleep 0.3; do {lock} && echo job $(redis-cli INCR n) && sleep 0.2 && redis-cli DEL k; done", count=2)}

    job = {"job": r"job (\d+)"}
    assert "key-without-ttl" in search_app(1, copies("[ $(redis-cli SETNX k 1) = 1 ] && redis-cli EXPIRE k 1"), job,
                                           until="2s").bugs
    assert "deleted-by-non-owner" in search_app(1, copies("[ $(redis-cli SET k $$ NX EX 1) ]"), {**job, "key": "k"},
                                                until="2s").bugs


def test_pause_between_the_lock_and_the_data_shows_a_bug():
    def workers(steps):
        # No ordinary delay reaches from one's turn to the other's.
        script = "; ".join(map(STEPS.get, steps.split())).replace("PX 500", "PX 9000")
        return {"A": shell(script), "B": shell(script, start="700ms")}, {"job": "job", "check": COUNTS_MATCH}

    assert "commit-after-unlock" in search_app(1, *workers("lock read unlock write"), "--budget=2runs").bugs
    assert "read-before-lock" in search_app(1, *workers("read lock write unlock"), "--budget=2runs").bugs
    search_app(0, *workers("lock read write unlock"))


def test_pause_that_lets_the_lock_expire_is_only_a_weakness():
    script = "; ".join(map(STEPS.get, "lock read write unlock".split()))
    pause = {"pause": "A", "on": {"client": "A", "point": "command_sent", "nth": 2}, "for": "1s"}
    result = run_app(1, {"A": shell(script), "B": shell(script, start="700ms")},
                     {"job": "job", "check": COUNTS_MATCH}, faults=[pause])
    assert "breaks-after-pause" in result.weaknesses


def test_crash_that_leaves_no_ttl_is_found_whoever_reads_the_key():
    def leaders(acquire):
        return {"w": shell(f"t=$(date +%s); while sleep 1; do {acquire}; [ $(redis-cli GET k) = $HOSTNAME$t ] && echo job $(date +%s); "
                           "done", count=2)}

    job = {"job": r"job (\d+)"}
    result = search_app(1, leaders("[ $(redis-cli SETNX k $HOSTNAME$t) = 0 ] || redis-cli EXPIRE k 20"), job,
                        "--budget=2runs")
    assert re.search("BUG: key-without-ttl.* Without the crash, k gets a TTL of 20 s", result.text)
    search_app(0, leaders("redis-cli SET k $HOSTNAME$t NX EX 20"), job)


def test_lock_that_nobody_reads_is_stuck_however_long_its_ttl():
    turn = "[ $(redis-cli SETNX k 1) = 1 ] && redis-cli EXPIRE k 9000 && echo job $(redis-cli INCR n) && redis-cli DEL k"
    result = search_app(1, {"w": shell(f"while sleep 0.3; do {turn}; done", count=2)}, {"job": r"job (\d+)"},
                        "--budget=2runs")
    assert "key-without-ttl" in result.bugs


def test_lock_with_a_deadline_in_its_value_needs_no_ttl():
    acquire = ("now=$(date +%s); [ $(redis-cli SETNX k $((now + 30))) = 1 ] || "
               "{ [ \"$(redis-cli GET k)\" -lt $now ] && redis-cli GETSET k $((now + 30)); }")
    turn = f"{{ {acquire}; }} && echo job $(redis-cli INCR n) && redis-cli DEL k"
    result = search_app(1, {"w": shell(f"while sleep 0.3; do {turn}; done", count=2)}, {"job": r"job (\d+)"},
                        "--budget=2runs")
    assert "key-without-ttl" not in result.text


def test_copy_starts_while_another_works():
    # A starting worker takes over whatever is in progress.
    script = ("[ $(redis-cli GET running) ] && echo job 1; sleep 2; [ $(redis-cli SETNX taken 1) = 1 ] || exit 0; "
              "redis-cli SET running 1; echo job 1; sleep 0.2; redis-cli DEL running")
    assert re.search(r"BUG: .* pause w2 for 2\.0", search_app(1, {"w": shell(script, count=2)}, {"job": r"job (\d)"}).text)


def test_copy_starts_just_after_the_ttl():
    clients = {"w": shell("sleep 0.1; [ $(redis-cli SET k 1 NX EX 7) ] && sleep 8 && echo job 1; true", count=2)}
    assert re.search(r"BUG: expired-under-holder.* pause w2 for 7\.03 s",
                     search_app(1, clients, {"job": r"job (\d)"}, until="9s").text)


def test_lost_update_that_the_check_misses_is_shown():
    app = {"setup": ["redis-cli", "SET", "stock", "50"], "check": "return redis.call('GET', 'stock') + 0 >= 0"}
    result = search_app(0, {"shop": web(SELL_SLOWLY, count=2, requests=BUY)}, app, "--max-faults=0", until="1s")
    assert "An update was lost, but the check did not notice it" in result.text
