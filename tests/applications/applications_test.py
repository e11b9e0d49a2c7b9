"""Usage: applications_test.py HOLDFAST [TEST...]

Runs small applications. They need PostgreSQL, and Debian's Flask, psycopg2 and redis-py.
"""

import glob
import json
import os
import pathlib
import shutil
import signal
import subprocess
import sys
import tempfile
import textwrap
import time
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(1, str(ROOT / "tests/support"))
from require_report import require_report

HOLDFAST = os.path.abspath(sys.argv.pop(1))
# Shell scripts boot much faster than Python.
COUNTER = "echo job; n=$(redis-cli GET n); sleep 0.1; redis-cli SET n $((n + 1)); redis-cli INCR done"
COUNTS_MATCH = "return redis.call('GET', 'n') == redis.call('GET', 'done')"
BUY = {"send": "POST /buy", "every": "150ms"}
COUNT_FOR_USER = """
    if headers["Authorization"] != "ann":
        return 401, "log in first"
    store.set("n", int(store.get("n") or 0) + 1)
    return 200, str(store.incr("done"))"""


def shell(script, **keys):
    return {"command": ["sh", "-c", script], **keys}


def python(code, **keys):
    return {"command": ["python3", "-c", code], **keys}


def web(handler, before="", **keys):
    """Returns an HTTP server. `handler` has `path`, `headers` and `body`, and returns a status and a text."""
    return python(f"""import http.server, redis, time
store = redis.Redis()
{before}
def handle(path, headers, body):
{textwrap.indent(textwrap.dedent(handler), " ")}
class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    def do_POST(self):
        status, text = handle(self.path, self.headers, self.rfile.read(int(self.headers["Content-Length"])).decode())
        self.send_response(status)
        self.send_header("Transfer-Encoding", "chunked")
        self.end_headers()
        self.wfile.write(("".join(f"1\\r\\n{{c}}\\r\\n" for c in text) + "0\\r\\n\\r\\n").encode())
http.server.HTTPServer(("", 8000), Handler).serve_forever()""", **keys)


class Case(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def holdfast(self, code, *arguments, **variables):
        result = subprocess.run([HOLDFAST, *arguments], cwd=self.folder, text=True, capture_output=True,
                                env={"PATH": "/usr/bin:/bin", **variables})
        self.assertEqual(result.returncode, code, result.stdout + result.stderr)
        require_report(result, self.folder)
        return " ".join((result.stdout + result.stderr).split())

    def write_file(self, clients, app, **keys):
        scenario = {"servers": {"n1": {}}, "clients": clients, "app": app, "until": "3s", "seeds": 1, **keys}
        (self.folder / "app.json").write_text(json.dumps(scenario))

    def search(self, code, clients, app, *options, **keys):
        self.write_file(clients, app, **keys)
        return self.holdfast(code, "test", "app.json", "--jobs=1", *options)

    def run_file(self, code, clients, app, variables={}, **keys):
        self.write_file(clients, app, **keys)
        return self.holdfast(code, "run", "app.json", "--allow-exec", "--explain", "--trace", **variables)

    def assert_label(self, label, name, output):
        """Checks the report of the latest `run`, which printed `output`."""
        (report,) = json.loads((self.folder / "reports-out/report.json").read_text())["scenarios"]
        found = [(one["label"], one["name"]) for run in report["violations"] for one in run["labels"]]
        self.assertIn((label, name), found, output)

    def fingerprint(self):
        (report,) = json.loads((self.folder / "reports-out/report.json").read_text())["scenarios"]
        return report["traces"][0]["fingerprint"]


class RealRedis(Case):
    def server(self, *options):
        """Returns a service. Debian's redis-tools has the server only under another name."""
        program = self.folder / "redis-server"
        if not program.exists():
            program.symlink_to(shutil.which("redis-check-rdb"))
        return {"command": [str(program), "--dir", "$DATA", "--protected-mode", "no", *options]}

    def ask(self, script, **services):
        client = shell(f"{script}; echo job", start="1s", env={"EMPTY": ""})
        return self.run_file(0, {"A": client}, {"job": "^(job)"}, services=services, until="2s")

    def test_replica_has_its_own_address(self):
        output = self.ask("redis-cli -h master info replication", master=self.server(),
                          replica=self.server("--replicaof", "master", "6379"))
        self.assertIn("slave0:ip=198.18.0.4,", output)

    def test_folder_and_memory_use_are_the_same_in_every_run(self):
        fingerprints = set()
        for _ in range(2):
            self.ask("redis-cli -h store config get dir; redis-cli -h store info everything", store=self.server())
            fingerprints.add(self.fingerprint())
        self.assertEqual(len(fingerprints), 1)

    def test_cluster_bus_has_its_own_port(self):
        node = self.server("--cluster-enabled", "yes")
        script = "redis-cli -h one cluster meet 198.18.0.4 6379; sleep 0.8; redis-cli -h two cluster info"
        self.assertIn("cluster_known_nodes:2", self.ask(script, one=node, two=node))

    def test_time_of_day_is_simulated(self):
        output = self.ask("sleep 0.25; echo $(date +%s) $(redis-cli -h store time)", store=self.server())
        self.assertRegex(output, r"A: (\d{10}) \1 2[56]\d{4} ")

    def test_check_must_not_read_the_unused_simulated_server(self):
        output = self.run_file(2, {"A": shell("redis-cli -h store incr n; echo job")},
                               {"job": "job", "check": COUNTS_MATCH}, services={"store": self.server()})
        self.assertIn("which no program uses", output)

    def test_variable_may_be_empty(self):
        self.assertIn("is:set", self.ask("echo is:${EMPTY+set}", store=self.server()))


class Walkthroughs(Case):
    def test_starter_is_red_and_then_green(self):
        self.holdfast(0, "new", "--app")
        (self.folder / "myapp.json").write_text((self.folder / "myapp.json").read_text().replace('"5s"', '"2s"'))
        self.assertIn("BUG: no-lock causes a repeated task", self.holdfast(1, "test", "--budget=2runs"))
        code = self.folder / "myapp.py"
        code.write_text(code.read_text().replace('not client.get(f"sent:{second}")', "client.setnx(second, 1)"))
        self.holdfast(0, "test")
        # The starter does not catch a broken connection. No fault makes it repeat a job.
        self.assertRegex(self.holdfast(1, "test", "--strict"), "failed: myapp.json: program-dies$")

    def test_documented_file_is_the_example(self):
        example = (ROOT / "scenarios/examples/applications/stock-python/broken.json").read_text().split("\n", 1)[1]
        self.assertIn(example, (ROOT / "scenarios/docs/applications.md").read_text())

    def test_commit_after_unlock_is_found_and_nothing_is_left_behind(self):
        segments = pathlib.Path("/proc/sysvipc/shm").read_text()
        shutil.copytree(ROOT / "scenarios/examples/applications/stock-python", self.folder / "shop")
        shutil.copy(ROOT / "scenarios/examples/applications/stock.sql", self.folder)
        before = set(glob.glob("/tmp/holdfast-program-*"))
        slow = ["--set", 'faults=[{"delay": ["shop1", "db"], "by": "10ms", "at": "0s"}]', "--set", "until=2s"]
        options = ["--seeds=1", "--jobs=1", "--allow-exec", "--explain", *slow]
        output = self.holdfast(1, "run", "shop/broken.json", *options)
        self.assert_label("bug", "commit-after-unlock", output)
        self.assertRegex(output, r"shop.py:21 select n from stock -> (\d+) .* > \S+ shop1 #\d+ shop.py:31 COMMIT.* -> \1")
        crash = ["--set", 'faults.1={"crash": "db", "at": "1s", "restart_after": "100ms"}']
        self.holdfast(0, "run", "shop/fixed.json", *options, *crash)

        for _ in range(100):  # Another process removes the folders, just after Holdfast has ended.
            if not (left := set(glob.glob("/tmp/holdfast-program-*")) - before):
                break
            time.sleep(0.1)
        self.assertEqual((left, pathlib.Path("/proc/sysvipc/shm").read_text()), (set(), segments))


class Applications(Case):
    def test_label_depends_on_the_fault_that_a_violation_needs(self):
        app = {"job": "job", "check": COUNTS_MATCH}
        apart = {"A": shell(COUNTER), "B": shell(COUNTER, start="1s")}
        self.run_file(0, apart, app)
        self.assert_label("bug", "no-lock", self.run_file(1, {"w": shell(COUNTER, count=2)}, app))
        pause = {"pause": "A", "on": {"client": "A", "point": "line_printed"}, "after": "50ms", "for": "2s"}
        self.assert_label("weakness", "breaks-after-pause", self.run_file(1, apart, app, faults=[pause]))
        steps = {"clock": "n1", "step": "100ms", "every": "10ms"}
        keeps = {"A": shell("echo job; redis-cli SET k v EX 20")}, {"job": "job", "check": "return redis.call('EXISTS', 'k')"}
        self.assertIn("breaks-after-clock", self.run_file(1, *keeps, faults=[steps]))

    def test_lines_of_a_snapshots_boot_keep_their_times(self):
        code = "import time; [time.sleep(0.05) for _ in range(20)]; print('job 1'); time.sleep(9)"
        clients = {"w": {"command": ["python3", "-c", code], "count": 2}}
        self.assertIn("ran it again at 1.0", self.run_file(1, clients, {"job": r"job (\d)"}))
        self.run_file(0, clients, {"job": r"job (\d)"}, faults=[{"crash": "w2", "at": "500ms"}])

    def test_program_boots_once_although_it_probes_with_sockets(self):
        code = ("import os, socket, time\n"
                "for step in 'abc': open('boots', 'a').write(step); socket.socket().close()\n"
                "server = socket.socket(); os.mkdir(os.environ['TMPDIR'] + '/new'); server.listen(); print('job')")
        self.run_file(0, {"A": python(code)}, {"job": "(job)"})
        self.assertEqual((self.folder / "boots").read_text(), "abc")

    def test_check_may_fail_with_its_exit_code_too(self):
        check = ["sh", "-c", "echo false $DATABASE; exit 1"]
        self.assertIn("failed: false reason", self.run_file(1, {"A": shell("echo job")}, {"job": "job", "check": check}))

    def test_search_that_never_sees_the_key_is_not_green(self):
        self.run_file(1, {"A": shell("echo job")}, {"job": "(job)", "key": "mistyped"})
        self.assertIn("no run had evidence for non-owner-write", self.holdfast(1, "test"))

    def test_check_waits_for_work_that_is_under_way(self):
        slow = "echo job; redis-cli SET n 1; sleep 5; redis-cli SET done 1"
        self.run_file(0, {"A": shell(slow)}, {"job": "job", "check": COUNTS_MATCH})

    def test_overlap_of_lines_is_only_a_warning(self):
        clients, app = {"w": shell("echo in; sleep 1; echo out", count=2)}, {"begin": "in", "end": "out"}
        self.assert_label("weakness", "printed-overlap", self.run_file(0, clients, app))
        crashed = {"A": shell("echo in; sleep 9"), "B": shell("echo in; echo out", start="1s")}
        self.assertIn("no violation", self.run_file(0, crashed, app, faults=[{"crash": "A", "at": "500ms"}]))

    def test_harmless_foreign_unlock_is_a_bug_only_with_a_key(self):
        clients = {"A": shell("echo job 1; redis-cli SET k a NX PX 500; sleep 1.2; redis-cli DEL k"),
                   "B": shell("redis-cli SET k b NX PX 500", start="1s")}
        self.assert_label("weakness", "deleted-by-non-owner", self.run_file(0, clients, {"job": r"job (\d)"}))
        self.assert_label("bug", "deleted-by-non-owner", self.run_file(1, clients, {"job": r"job (\d)", "key": "k"}))

    def test_run_without_a_job_is_not_ok(self):
        self.assertIn("no job ran", self.run_file(1, {"A": shell("sleep 9")}, {"job": "job", "check": "return true"}))

    def test_copies_have_their_own_host_and_folder_and_a_fixed_environment(self):
        script = 'echo "job $(hostname)"; echo "job$(ls $TMPDIR) $HOSTNAME$STRAY."; touch $TMPDIR/x; redis-cli SET k "$(env | wc -c)"'
        self.run_file(0, {"w": shell(script, count=2)}, {"job": "job(.*)"})
        first = self.fingerprint()
        self.run_file(0, {"w": shell(script, count=2)}, {"job": "job(.*)"}, variables={"STRAY": "x"})
        self.assertEqual(self.fingerprint(), first)
        self.run_file(0, {"w": shell(script, count=2)}, {"job": "job(.*)"}, variables={"STRAY": "x", "HOLDFAST_PASS_ENV": "STRAY"})
        self.assertNotEqual(self.fingerprint(), first)

    def test_timers_process_groups_and_file_locks_work(self):
        # `timeout` kills the group, and with it the holder of the file lock.
        script = "timeout 1 flock $TMPDIR/f sleep 99 & sleep 0.1; flock $TMPDIR/f redis-cli SET at $(date +%s); echo job"
        self.run_file(0, {"A": shell(script)}, {"job": "job", "check": "return redis.call('EXISTS', 'at')"})

    def test_service_has_its_data_and_outlives_a_restart(self):
        (self.folder / "data").mkdir()
        (self.folder / "data/word").write_text("true")
        server = {"command": ["python3", "-m", "http.server", "-d", "$DATA"], "data": "data", "ready": "Serving",
                  "user": "nobody", "env": {"PYTHONNOUSERSITE": "1"}}
        self.folder.chmod(0o755)
        fetch = ["bash", "-c", r"exec 3<>/dev/tcp/files/80; printf 'GET /word HTTP/1.0\r\n\r\n' >&3; cat <&3"]
        self.run_file(0, {"A": shell("echo job")}, {"job": "job", "check": fetch}, services={"files": server},
                      faults=[{"crash": "files", "at": "1s", "restart_after": "1s"}])

    def test_faults_between_services_meet_the_connections_of_either(self):
        # Debian's redis-check-rdb is the server under another name.
        server = "exec bash -c 'exec -a redis-server redis-check-rdb --protected-mode no --loglevel warning'"
        services = {"store": shell(server), "writer": shell(f"(sleep 1; redis-cli -h store SET k 1) & {server}")}
        for stored, fault in [(0, {"partition": [["store"], ["writer"]]}),
                              (0, {"delay": ["store", "writer"], "by": "1m", "direction": "to_client"}),
                              (1, {"delay": ["store", "writer"], "by": "1200ms", "direction": "to_server"})]:
            check = ["sh", "-c", f"test $(redis-cli -h store EXISTS k) = {stored} && echo true || echo false"]
            self.run_file(0, {"A": shell("echo job")}, {"job": "job", "check": check}, services=services,
                          faults=[{**fault, "at": "0s"}])

    def test_requests_reach_their_port_with_their_body(self):
        serve = ("import socket; idle, server = (socket.create_server(('', port)) for port in (1, 2))\n"
                 "while True: print(server.accept()[0].recv(999).decode().split()[-1])")
        requests = {"send": "PUT /", "every": "200ms", "port": 2, "body": '"seven"'}
        output = self.run_file(1, {"A": {"command": ["python3", "-c", serve], "requests": requests}}, {"job": '"(.*)"'})
        self.assertIn("A ran the job seven", output)

    def test_mistakes_in_the_set_up_get_one_error(self):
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
            with self.subTest(error):
                self.assertIn(error, self.run_file(code, {"A": client}, app))

    def test_programs_need_trust(self):
        self.run_file(0, {"A": shell("echo job")}, {"job": "(job)"})
        self.assertIn("pass --allow-exec", self.holdfast(2, "run", "app.json"))


class Requests(Case):
    def test_list_has_headers_numbers_and_an_order_and_the_check_sees_the_responses(self):
        requests = [{"send": "POST /hold/$N", "every": "100ms", "headers": {"user": "u$N"}},
                    {"send": "POST /buy", "body": "seat=$N$NO", "headers": {"content-type": "form"}}]
        echo = 'return 409 if body else 200, f"{headers[\'user\']} {headers.get_all(\'content-type\')} {body}"'
        check = ["sh", "-c", "cat $RESPONSES; echo true $SUCCEEDED; printenv SUCCEEDED RESPONSES >/dev/null"]
        output = self.run_file(0, {"A": web(echo, requests=requests)}, {"check": check}, load={"burst": 3})
        self.assertRegex(output, r"check: 200 POST /hold/3 u3 None .* 409 POST /buy None \['form'\] seat=3\$NO .* true 3 ")

    def test_search_shows_the_responses_if_none_succeeds(self):
        output = self.search(2, {"shop": web(COUNT_FOR_USER, requests=BUY)}, {"check": COUNTS_MATCH}, until="1s")
        self.assertRegex(output, r"\d got status 401. For example: 401 POST /buy log in first")
        self.assertIn('increase "until"', self.search(2, {"shop": shell("sleep 9", requests=BUY)}, {"check": "return 1"}))

    def test_search_refuses_a_request_that_always_fails_beside_one_that_works(self):
        def shop(status, **keys):
            return web(f"return (200, str(store.incr('n'))) if path == '/hold' else ({status}, 'no')", **keys)

        requests, app = [{**BUY, "send": "POST /hold"}, {"send": "POST /buy/$N"}], {"check": "return 1"}
        output = self.search(2, {"shop": shop(404, requests=requests)}, app, until="1s")
        self.assertRegex(output, r"an error every time.* [2-9] got status 404. For example: 404 POST /buy/1 no")
        self.search(0, {"shop": shop(409, requests=requests)}, app, "--max-faults=0", until="500ms")

        script = python("import http.client\n"
                        "for request in 'GET /ready', 'POST /hold', 'POST /buy':\n"
                        "  shop = http.client.HTTPConnection('shop'); shop.request(*request.split()); shop.getresponse().read()")
        self.assertIn("401 POST /buy no", self.search(2, {"shop": shop(401), "user": script}, app, until="1s"))

    def test_search_refuses_requests_that_succeed_without_changing_data(self):
        shop = web("store.get('session'); return 200, 'log in first'", "store.set('stock', 3)", requests=BUY)
        output = self.search(2, {"shop": shop}, {"check": "return 1"}, until="500ms")
        self.assertRegex(output, r"no request changed data.* 200 POST /buy log in first")
        worker = shell("sleep 0.4; redis-cli DECR stock")
        self.search(0, {"shop": shop, "worker": worker}, {"check": "return 1"}, "--max-faults=0", until="500ms")

    def test_set_up_fills_redis_before_each_run(self):
        app = {"setup": ["sh", "-c", "redis-cli -n 2 SET n $(redis-cli -h n1 INCRBY a 7)"], "job": "job 8",
               "check": "return redis.call('GET', 'a') == '7'"}
        self.run_file(0, {"A": shell("echo job $(redis-cli -a any -n 2 INCR n)")}, app, seeds=2, min_checked=1)

    def test_each_connection_to_a_copy_comes_from_another_port(self):
        shop = python("import socket; s = socket.create_server(('', 80))\n"
                      "print('job', len({s.accept()[1] for _ in range(4)}))", requests=BUY)
        script = python("import socket; both = [socket.create_connection(('shop', 80)) for _ in 'ab']")
        self.assertIn("shop: job 4", self.run_file(0, {"shop": shop, "user": script}, {"job": "(job)"}))

    def test_own_port_refuses_until_the_program_listens(self):
        self.assertIn("Connection refused", self.run_file(0, {"A": shell("redis-cli -p 8000 PING; echo job")}, {"job": "(job)"}))

    def test_no_signal_leaves_shared_memory_or_removes_that_of_others(self):
        own, reused = (pathlib.Path(f"/dev/shm/{self.folder.name}-{name}") for name in ("own", "reused"))
        for file in own, reused:
            self.addCleanup(file.unlink, missing_ok=True)
        script = f": >{own}; : >{reused}; rm {reused}; echo $TMPDIR >folder; while sleep 0.01; do :; done"
        self.write_file({"A": shell("sleep 1; " + script)}, {"job": "(job)"}, until="1h")
        for number in signal.SIGTERM, signal.SIGINT, signal.SIGKILL:
            (note := self.folder / "folder").write_text("")
            with subprocess.Popen([HOLDFAST, "test", "--jobs=1"], cwd=self.folder, stdout=subprocess.DEVNULL) as test:
                self.addCleanup(test.kill)
                self.wait_until(lambda: note.read_text() or test.poll() is not None)
                self.assertIsNone(test.poll(), "the search ended before its program had started")
                reused.touch()
                test.send_signal(number)
            self.wait_until(lambda: not os.path.exists(note.read_text().strip()))
            self.assertEqual((own.exists(), reused.exists()), (False, True), number)
            reused.unlink()

    def wait_until(self, condition):
        for _ in range(3000):
            if condition():
                return
            time.sleep(0.02)
        self.fail("gave up waiting")

    def test_each_run_gets_the_data_as_it_was(self):
        (self.folder / "data/sub").mkdir(parents=True)
        for name in "a", "b", "c", "sub/d":
            (self.folder / "data" / name).write_text(name[-1])
        damage = 'cd $DATA; [ "$(cat ? sub/*)" = abcd ] || exit 1; mv a b; printf x >c; echo >e x; rm -r sub; touch sub; '
        serve = "exec bash -c 'exec -a redis-server redis-check-rdb'"
        self.run_file(0, {"A": shell("echo job")}, {"job": "(job)"}, services={"s": shell(damage + serve, data="data")},
                      seeds=4, until="100ms")


class Searches(Case):
    SELL = """
        left = int(store.get("stock"))
        if left > 0:
            time.sleep(0.2)
            store.set("stock", left - 1)
        return 200 if left > 0 else 409, "done" """
    STOCK = ["redis-cli", "SET", "stock", "3"]

    def test_burst_finds_a_narrow_race_behind_a_login_and_its_finding_replays(self):
        requests = {**BUY, "every": "400ms", "headers": {"Authorization": "ann"}}
        output = self.search(1, {"shop": web(COUNT_FOR_USER, count=2, requests=requests)}, {"check": COUNTS_MATCH})
        self.assertIn("BUG: no-lock", output)
        self.assertEqual(self.saved("no-lock")["load"], {"burst": 3})
        self.assertIn("bug (no-lock)", self.holdfast(1, "test", "app.findings/no-lock.json"))

    def saved(self, name):
        lines = (self.folder / f"app.findings/{name}.json").read_text().splitlines()
        return json.loads("".join(line for line in lines if not line.startswith("//")))

    def test_lost_update_in_redis_is_a_weakness_until_the_check_counts_the_sales(self):
        clients = {"shop": web(self.SELL, count=2, requests=BUY)}
        app = {"setup": self.STOCK, "check": "return tonumber(redis.call('GET', 'stock')) >= 0 and ARGV[1] == '200 POST /buy done'"}
        self.assert_label("weakness", "no-lock", self.run_file(0, clients, app, until="1s"))
        output = self.run_file(1, clients, {**app, "check": "return $SUCCEEDED <= 3"}, until="1s")
        self.assert_label("bug", "no-lock", output)
        self.assertRegex(output, r"\([456] of \d+ requests succeeded\).* GET stock -> (\d) .* GET stock -> \1 ")

    def test_script_calls_the_copies_by_name_and_is_never_attacked(self):
        script = python("import http.client, os, redis\n"
                        "redis.Redis().strlen('code')\n"
                        "shop = http.client.HTTPConnection('shop' + os.environ['HOSTNAME'][-1])\n"
                        "for user in 'eve', 'ann', 'ann':\n"
                        "  shop.request('POST', '/buy', headers={'Authorization': user}); shop.getresponse().read()", count=2)
        slow = COUNT_FOR_USER.replace("+ 1)", "+ (time.sleep(0.1) or 1))")
        output = self.run_file(1, {"shop": web(slow, count=2, start="1s"), "user": script}, {"check": COUNTS_MATCH})
        self.assert_label("bug", "no-lock", output)
        self.assertRegex(output, r"shop1 #2 \S+ GET n -> nil")

        clients = {"shop": web("return 200, str(store.incr('n'))", count=2), "user": script}
        output = self.search(0, clients, {"check": "return tonumber(redis.call('GET', 'n')) >= $SUCCEEDED"},
                             "--faults=crash", "--explain", until="1s")
        self.assertIn("1 use of INCRBY n ", output)

    def test_check_may_call_a_copy_without_adding_a_response(self):
        check = python("import urllib.request as u; print(int(u.urlopen('http://A', b'').read()) == $SUCCEEDED + 2)")
        self.run_file(0, {"A": web("return 200, str(store.incr('n'))", requests=BUY)}, {"check": check["command"]})

    def test_bug_that_needs_a_third_copy_says_so_and_replays(self):
        clients = {"w": shell("echo job $(($(redis-cli INCR turn) % 2))", count=2)}
        self.assertIn("needs a third copy", self.search(1, clients, {"job": r"job (\d)"}))
        self.assertIn("w3 ran", self.holdfast(1, "test", "app.findings/race.json"))

    def test_check_that_counts_on_the_load_of_its_file_gets_no_other(self):
        self.search(0, {"w": shell("redis-cli INCR n; echo job", count=2)}, {"job": "job", "check": "return redis.call('GET', 'n') == '2'"})
        self.search(0, {"A": web("return 200, str(store.incr('n'))", requests=BUY)}, {"check": "return $SUCCEEDED > 5"})

    def test_only_a_strict_search_has_the_faults_for_weaknesses(self):
        apart = {"A": shell(COUNTER), "B": shell(COUNTER, start="1s")}, {"job": "job", "check": COUNTS_MATCH}
        output = self.search(0, *apart)
        self.assertIn("--strict adds", output)
        self.assertNotIn("breaks-after", output)
        self.assertIn("WEAKNESS: breaks-after-pause", self.search(1, *apart, "--strict"))

    def test_default_search_has_the_faults_for_bugs(self):
        def copies(lock):
            return {"w": shell(f"while sleep 0.3; do {lock} && echo job $(redis-cli INCR n) && sleep 0.2 && redis-cli DEL k; done", count=2)}

        job = {"job": r"job (\d+)"}
        self.assertIn("BUG: key-without-ttl", self.search(1, copies("[ $(redis-cli SETNX k 1) = 1 ] && redis-cli EXPIRE k 1"), job, until="2s"))
        self.assertIn("BUG: deleted-by-non-owner", self.search(1, copies("[ $(redis-cli SET k $$ NX EX 1) ]"), {**job, "key": "k"}, until="2s"))


class IdleTests(Case):
    """A test that has exercised nothing must not pass."""

    SELL = """
        store.incr("rate")
        if headers["Authorization"] != "ann":
            return 200, "log in first"
        return 200, str(store.incr("sold"))"""

    def test_check_must_read_something_that_changes(self):
        for check in "return not redis.call('GET', 'sold')", ["sh", "-c", "echo true $(redis-cli GET sold)"]:
            output = self.search(2, {"shop": web(self.SELL, requests=BUY)}, {"check": check}, until="500ms")
            self.assertRegex(output, r"reads only sold, .* changes to rate\. .* 200 POST /buy log in first")

    def test_passing_test_shows_what_it_exercised(self):
        shop = web(self.SELL, requests={**BUY, "headers": {"Authorization": "ann"}})
        for check in "return redis.call('EXISTS', 'other', 'sold')", "return redis.call('EXISTS', 'so' .. 'ld')":
            output = self.search(0, {"shop": shop}, {"check": check}, "--max-faults=0", until="500ms")
            self.assertRegex(output, r"changes to rate and sold\. Of the requests, \d got status 200\. For example: 200 POST /buy 1")

    def test_table_that_no_statement_names_may_change_through_a_trigger(self):
        tables = "create table log (n int); create table stock (n int);"
        trigger = ("create function sell() returns trigger as 'begin insert into stock values (1); return new; end' "
                   "language plpgsql; create trigger t after insert on log execute function sell();")
        for code, schema in (2, tables), (0, tables + trigger):
            (self.folder / "a.sql").write_text(schema)
            self.search(code, {"A": shell("psql -c 'insert into log values (1)'; echo job")},
                        {"job": "job", "check": ["psql", "-XAtc", "select count(*) < 9 from stock"]}, "--max-faults=0",
                        services={"db": {"postgresql": "a.sql"}}, until="500ms")

    def test_changes_count_however_they_are_made_and_read(self):
        worker = {"A": shell(r"printf 'MULTI\nINCR n\nEXEC\n' | redis-cli; echo job")}
        for check in "return redis.call('GET', 'n')", "local get = redis.call; redis.call('GET', 'k'); return get('GET', 'n')":
            self.search(0, worker, {"job": "job", "check": check}, "--max-faults=0", until="500ms")

    def test_error_reply_to_the_set_up_stops_the_test(self):
        app = {"job": "(job)", "setup": ["redis-cli", "HSET", "stock", "3"]}
        self.assertIn("HSET -> ERR wrong number of arguments", self.search(3, {"A": shell("echo job")}, app))

    def test_set_up_runs_in_the_folder_of_its_file(self):
        self.write_file({"A": shell("echo job $(redis-cli GET n)")}, {"job": "(job) 7", "setup": ["sh", "fill.sh"]})
        (self.folder / "sub").mkdir()
        (self.folder / "sub/fill.sh").write_text("redis-cli SET n 7")
        (self.folder / "app.json").rename(self.folder / "sub/app.json")
        self.holdfast(0, "run", "sub/app.json", "--allow-exec")

    def test_script_must_finish(self):
        script = python("import time, urllib.request as u; u.urlopen('http://shop', b''); time.sleep(9)")
        clients = {"shop": web("return 200, str(store.incr('n'))"), "user": script}
        self.assertIn("had not finished", self.search(2, clients, {"check": "return 1"}))

    def test_lost_update_that_the_check_misses_is_shown(self):
        app = {"setup": ["redis-cli", "SET", "stock", "50"], "check": "return redis.call('GET', 'stock') + 0 >= 0"}
        output = self.search(0, {"shop": web(Searches.SELL, count=2, requests=BUY)}, app, "--max-faults=0", until="1s")
        self.assertIn("An update was lost, but the check did not notice it", output)


class NarrowWindows(Case):
    def test_pause_between_the_lock_and_the_data_shows_a_bug(self):
        def workers(steps):
            # No ordinary delay reaches from one's turn to the other's.
            script = "; ".join(map(Patterns.STEPS.get, steps.split())).replace("PX 500", "PX 9000")
            return {"A": shell(script), "B": shell(script, start="700ms")}, {"job": "job", "check": COUNTS_MATCH}

        self.assertIn("BUG: commit-after-unlock", self.search(1, *workers("lock read unlock write"), "--budget=2runs"))
        self.assertIn("BUG: read-before-lock", self.search(1, *workers("read lock write unlock"), "--budget=2runs"))
        self.search(0, *workers("lock read write unlock"))

    def test_pause_that_lets_the_lock_expire_is_only_a_weakness(self):
        script = "; ".join(map(Patterns.STEPS.get, "lock read write unlock".split()))
        pause = {"pause": "A", "on": {"client": "A", "point": "command_sent", "nth": 2}, "for": "1s"}
        output = self.run_file(1, {"A": shell(script), "B": shell(script, start="700ms")},
                               {"job": "job", "check": COUNTS_MATCH}, faults=[pause])
        self.assert_label("weakness", "breaks-after-pause", output)

    def test_crash_that_leaves_no_ttl_is_found_whoever_reads_the_key(self):
        def leaders(acquire):
            return {"w": shell(f"t=$(date +%s); while sleep 1; do {acquire}; [ $(redis-cli GET k) = $HOSTNAME$t ] && echo job $(date +%s); "
                               "done", count=2)}

        job = {"job": r"job (\d+)"}
        output = self.search(1, leaders("[ $(redis-cli SETNX k $HOSTNAME$t) = 0 ] || redis-cli EXPIRE k 20"), job, "--budget=2runs")
        self.assertRegex(output, "BUG: key-without-ttl.* Without the crash, k gets a TTL of 20 s")
        self.search(0, leaders("redis-cli SET k $HOSTNAME$t NX EX 20"), job)

    def test_lock_that_nobody_reads_is_stuck_however_long_its_ttl(self):
        turn = "[ $(redis-cli SETNX k 1) = 1 ] && redis-cli EXPIRE k 9000 && echo job $(redis-cli INCR n) && redis-cli DEL k"
        output = self.search(1, {"w": shell(f"while sleep 0.3; do {turn}; done", count=2)}, {"job": r"job (\d+)"}, "--budget=2runs")
        self.assertIn("BUG: key-without-ttl", output)

    def test_lock_with_a_deadline_in_its_value_needs_no_ttl(self):
        acquire = ("now=$(date +%s); [ $(redis-cli SETNX k $((now + 30))) = 1 ] || "
                   "{ [ \"$(redis-cli GET k)\" -lt $now ] && redis-cli GETSET k $((now + 30)); }")
        turn = f"{{ {acquire}; }} && echo job $(redis-cli INCR n) && redis-cli DEL k"
        output = self.search(1, {"w": shell(f"while sleep 0.3; do {turn}; done", count=2)}, {"job": r"job (\d+)"}, "--budget=2runs")
        self.assertNotIn("key-without-ttl", output)

    def test_copy_starts_while_another_works(self):
        # A starting worker takes over whatever is in progress.
        script = ("[ $(redis-cli GET running) ] && echo job 1; sleep 2; [ $(redis-cli SETNX taken 1) = 1 ] || exit 0; "
                  "redis-cli SET running 1; echo job 1; sleep 0.2; redis-cli DEL running")
        self.assertRegex(self.search(1, {"w": shell(script, count=2)}, {"job": r"job (\d)"}), r"BUG: .* pause w2 for 2\.0")

    def test_copy_starts_just_after_the_ttl(self):
        clients = {"w": shell("sleep 0.1; [ $(redis-cli SET k 1 NX EX 7) ] && sleep 8 && echo job 1; true", count=2)}
        self.assertRegex(self.search(1, clients, {"job": r"job (\d)"}, until="9s"), r"BUG: expired-under-holder.* pause w2 for 7\.03 s")


class Guesses(Case):
    def test_marker_is_not_a_lock(self):
        (self.folder / "a.sql").write_text("create table t as select 1 n;")
        turn = "psql -c 'select n from t'; redis-cli SET mailed 1 NX EX 30; psql -c 'update t set n = 2'; echo job"
        output = self.run_file(0, {"A": shell(f"{turn}; {turn}")}, {"job": "job", "check": ["echo", "1"]},
                               services={"db": {"postgresql": "a.sql"}})
        self.assertIn("no violation", output)

    def test_work_that_runs_out_has_not_stalled(self):
        shop = web("return (200, '') if store.incr('n') <= 3 else (410, '')", requests=BUY)
        for fault in {"delay": ["A", "n1"], "by": "2ms", "at": "0s"}, {"pause": "A", "at": "600ms", "for": "400ms"}:
            self.assertIn("no violation", self.run_file(0, {"A": shop}, {"check": "return 1"}, faults=[fault]))

    def test_two_increments_are_no_lost_update(self):
        clients = {"w": shell("redis-cli GET n; sleep 0.1; redis-cli INCR n; echo job", count=2)}
        self.assert_label("bug", "race", self.run_file(1, clients, {"job": "job", "check": "return redis.call('GET', 'n') == '3'"}))

    def test_marker_does_not_hide_an_expired_lock(self):
        script = "redis-cli SET cleaned 1 NX EX 900; redis-cli SET k 1 NX EX 2; sleep {}; echo job 1"
        clients = {"A": shell(script.format(3)), "B": shell(script.format(1), start="2500ms")}
        self.assert_label("bug", "expired-under-holder", self.run_file(1, clients, {"job": r"job (\d)"}, until="5s"))

    def test_requests_that_sleep_in_one_event_loop_get_no_pattern(self):
        shop = python(textwrap.dedent("""
            import asyncio, redis; store = redis.Redis()
            async def buy(reader, writer):
                await reader.read(999)
                n = int(store.get("n") or 0)
                await asyncio.sleep(0.5)
                store.set("n", n + 1)
                writer.write(b"HTTP/1.0 200 OK\\r\\n\\r\\n")
                writer.close()
            async def main():
                await (await asyncio.start_server(buy, "0.0.0.0", 8000)).serve_forever()
            asyncio.run(main())"""), requests=BUY)
        output = self.run_file(1, {"shop": shop}, {"check": "return redis.call('GET', 'n') + 0 == $SUCCEEDED"}, until="1s")
        self.assert_label("bug", "race", output)
        self.assertNotRegex(output, r"no-lock|shop #\d")


class Ports(Case):
    def test_file_names_the_ports_that_the_program_expects(self):
        client = {"A": shell("echo job $(psql -XAt -h localhost -p 5433 -c 'select 7') $(redis-cli -p 6380 GET n) | grep '7 8'")}
        app = {"job": "(job) 7 8", "setup": ["redis-cli", "-p", "6380", "SET", "n", "8"]}
        servers = {"n1": {"port": 6380}}
        self.assertIn('"port": 5433', self.run_file(3, client, app, servers=servers, services={"db": {"postgresql": True}}))
        database = {"postgresql": True, "port": 5433, "setup": ["psql", "-h", "localhost", "-p", "5433", "-c", "select 1"]}
        self.run_file(0, client, app, servers=servers, services={"db": database})
        self.assertIn("the port 6380 is taken", self.run_file(2, client, app, servers=servers, services={"db": {**database, "port": 6380}}))


class Databases(Case):
    CONNECT = "import psycopg2; database = psycopg2.connect('')"

    def run_sql(self, code, schema, clients, query, variables={}, app={}, **keys):
        (self.folder / "a.sql").write_text(schema)
        return self.run_file(code, clients, {"check": ["psql", "-XAtc", query], **app}, variables,
                             services={"db": {"postgresql": "a.sql"}}, **keys)

    def test_development_settings_work_and_one_set_up_fills_both_stores(self):
        setup = "psql -c 'select 7 n into t' && redis-cli SET n $(psql -XAtc 'table t')"
        database = {"postgresql": True, "user": "Shop", "database": "my-shop", "setup": ["sh", "-c", setup]}
        script = "echo job $(psql postgresql://Shop:any@localhost/my-shop -XAtc 'table t') $(redis-cli GET n)"
        self.run_file(0, {"A": shell(script)}, {"job": "(job) 7 7"}, services={"db": database})

    def test_conditional_update_guards_only_its_own_rows(self):
        shop = web("""
            with database, database.cursor() as sql:
                sql.execute("select count(*) from orders where buyer = 1")
                if sql.fetchone() == (0,):
                    time.sleep(0.3)
                    sql.execute("update stock set n = n - 1 where id = 1 and n > 0")
                    sql.execute("insert into orders values (%s, 1)", (time.time_ns(),))
            return 200, "" """, self.CONNECT, count=2, requests=BUY)
        output = self.run_sql(1, "create table orders (id bigint, buyer int); select 1 id, 100 n into stock", {"shop": shop},
                              "select count(*) <= 1, count(*) orders from orders", until="1s")
        self.assert_label("bug", "no-lock", output)
        self.assertRegex(output, r"failed: orders = 2 .* > \S+ shop\d #1 insert into orders")

    def test_wrong_data_without_an_overlap_is_no_race(self):
        seats = web("""
            if path == "/hold":
                store.set("seat", "ann", nx=True, ex=60)
            elif store.getdel("seat"):
                database.cursor().execute("insert into tickets values (1)")
            return 200, "" """, self.CONNECT + "; database.autocommit = True", requests=[{**BUY, "send": "POST /hold"}, BUY])
        output = self.run_sql(1, "create table tickets (seat int)", {"A": seats}, "select count(*) <= 1 from tickets", until="1s")
        self.assert_label("bug", "logic-error", output)
        self.assertRegex(output, r"not a race.*( A #\d+ insert into tickets values \(1\).*){2}")

    def test_requests_that_an_event_loop_reads_together_stay_apart(self):
        shop = python(textwrap.dedent(f"""
            import asyncio, redis, time; store = redis.Redis(); {self.CONNECT}
            async def buy(reader, writer):
                await reader.read(999)
                with store.lock("lock", timeout=10), database, database.cursor() as sql:
                    time.sleep(0.4)
                    sql.execute("insert into sales values (1)")
                    sql.execute("select count(*) from sales")
                writer.write(b"HTTP/1.0 200 OK\\r\\n\\r\\n")
                writer.close()
            async def main():
                await (await asyncio.start_server(buy, "0.0.0.0", 8000)).serve_forever()
            asyncio.run(main())"""), count=2, requests=BUY)
        output = self.run_sql(0, "create table sales (n int)", {"shop": shop}, "select count(*) > 0 from sales", seeds=3)
        self.assertIn("no violation", output)
        self.assertNotIn("read-before-lock", output)

    def test_lock_of_a_client_with_an_io_thread_gets_no_weakness(self):
        shop = web("""
            token = os.urandom(16).hex()
            time.sleep(random.random() / 2)
            while not io.submit(store.set, "k", token, nx=True, ex=9).result():
                time.sleep(0.02)
            with database, database.cursor() as sql:
                sql.execute("select n from t")
                sql.execute("update t set n = %s", [sql.fetchone()[0] + 1])
            io.submit(store.eval, "redis.call('DEL', KEYS[1])", 1, "k", token).result()
            return 200, "" """, self.CONNECT + "; import os, random, concurrent.futures as f; io = f.ThreadPoolExecutor(1)\n"
                   "http.server.HTTPServer = http.server.ThreadingHTTPServer", requests=BUY)
        self.assertIn("no violation", self.run_sql(0, "select 0 n into t", {"shop": shop}, "select n = $SUCCEEDED from t"))

    def test_of_two_acquires_in_one_instant_the_one_that_arrives_first_has_the_lock(self):
        for token in "1", "os.urandom(16).hex()":
            shop = web(f"""
                time.sleep(0.5 - time.monotonic() % 0.5)
                if not store.set("k", {token}, nx=True, ex=9):
                    return 409, ""
                with database, database.cursor() as sql:
                    sql.execute("select n from t")
                    sql.execute("update t set n = %s", [sql.fetchone()[0] + 1])
                return 200, str(store.delete("k"))""",
                       self.CONNECT + "; import os; http.server.HTTPServer = http.server.ThreadingHTTPServer", requests=BUY)
            self.assertIn("no violation", self.run_sql(0, "select 0 n into t", {"shop": shop}, "select n = $SUCCEEDED from t"))

    def test_secrets_are_masked_in_every_encoding_and_change_no_finding(self):
        (self.folder / "shop.py").write_text(textwrap.dedent(f"""\
            import os, redis, time; {self.CONNECT}; database.autocommit = True
            sql, key = database.cursor(), os.environ["KEY"]
            def read():
                sql.execute("select n, %s from orders", ["é" + key])
                return sql.fetchone()[0]
            left = read()
            with redis.Redis().lock("x" * 24 + key + "y" * 40, timeout=2):
                time.sleep(0.03)
                redis.Redis().set("k", b"\\xff" + key.encode())
                sql.execute("update orders set n = %s, note = %s", [left - 1, key])
            print("job")"""))
        variables = {"HOLDFAST_PASS_ENV": "KEY,SERVICE", "KEY": "hunter'123", "SERVICE": "orders"}
        output = self.run_sql(1, "select 100 n, '' note into orders", {"a": {"command": ["python3", "shop.py"], "count": 2}},
                              "select n = 98, note from orders", variables, {"job": "job"})
        self.assert_label("bug", "read-before-lock", output)
        self.assertIn("100|é***", output)
        self.assertIn("shop.py:4, from shop.py:6", output)
        for file in (self.folder / "reports-out").glob("**/*.*"):
            self.assertNotRegex(output + file.read_text(), "hunter|" + b"hunter".hex(), file)


class Patterns(Case):
    STEPS = {"lock": 'until [ "$(redis-cli SET k$KEY $$ NX PX 500)" ]; do sleep 0.06; done',
             "try": "redis-cli SET k $$ NX PX 500", "unlock": "redis-cli DEL k$KEY", "read": "n=$(redis-cli GET n)",
             "write": "redis-cli SET n $((n + 1)); redis-cli INCR done; echo job 1",
             "work": "sleep 0.1", "dawdle": "sleep 1", "other": "KEY=2",
             "call": "redis-cli -h bank PING & call=$!; (sleep $LIMIT; kill $call) & wait $call"}

    def collide(self, code, first, second, app={"job": "job", "check": COUNTS_MATCH}, limit=9, **keys):
        """Runs two programs of STEPS. The second starts a little later."""
        a, b = (f"LIMIT={limit}; " + "; ".join(map(self.STEPS.get, steps.split())) for steps in (first, second))
        return self.run_file(code, {"A": shell(a), "B": shell(b, start="30ms")}, app, **keys)

    def test_each_gap_is_named_with_its_step(self):
        correct = "lock read work write unlock"
        self.assertIn("no violation", self.collide(0, correct, correct))
        for name, step, first, second in [
                ("commit-after-unlock", "A SET n 1", "lock read unlock work write", correct),
                ("read-before-lock", "B GET n -> nil", correct, "read lock write unlock"),
                ("expired-under-holder", "A locks k for 500 ms", "lock read dawdle write", correct),
                ("ignored-refusal", "B fails to lock k", correct, "try read write"),
                ("deleted-by-non-owner", "B unlocks k", "lock read work write", "try unlock " + correct),
                ("different-keys", "B locks k2", correct, "other " + correct),
                ("no-lock", "B SET n 1", correct, "read write")]:
            with self.subTest(name):
                output = self.collide(1, first, second)
                self.assert_label("bug", name, output)
                self.assertRegex(output, rf" > [\d.]+ {step}")

    def test_job_that_the_next_holder_repeats(self):
        output = self.collide(1, "lock write unlock", "lock write unlock", {"job": r"job (\d)"})
        self.assert_label("bug", "early-unlock", output)

    def test_failed_check_without_a_gap_gets_no_remedy(self):
        script = "redis-cli GET n; redis-cli SET n 1; redis-cli DEL n; echo job"
        output = self.run_file(1, {"A": shell(script), "B": shell(script, start="1s")}, {"job": "job", "check": ["echo", "0"]})
        self.assertRegex(output, r"bug \(race\).* A SET n 1.* B SET n 1")
        self.assertIn("remedy: No remedy is proven.", output)

    def test_slow_dependency_is_a_bug_unless_it_has_a_timeout_or_the_data(self):
        bank = python("import socket; s = socket.create_server(('', 6379))\n"
                      "while True: c = s.accept()[0]; c.recv(99); c.send(b'+OK\\r\\n')")
        programs = "lock read call write", "work lock read write unlock"
        slow = {"delay": ["A", "bank"], "by": "1s", "direction": "to_client", "for": "5ms",
                "on": {"client": "A", "point": "command_sent", "nth": 3}}
        keys = {"services": {"bank": bank}, "faults": [slow]}
        self.collide(0, *programs, limit=0.3, **keys)
        self.assert_label("bug", "call-outlasts-ttl", self.collide(1, *programs, **keys))
        self.assertIn("BUG: call-outlasts-ttl", self.holdfast(1, "test", "app.json"))
        slow["delay"][1], slow["on"]["nth"] = "n1", 2
        self.assert_label("weakness", "breaks-after-delay", self.collide(1, *programs, **keys))

    def test_gap_without_harm_is_a_weakness_and_the_set_up_is_simulated(self):
        (self.folder / "a.sql").write_text("create table t as select 1 n, now() due;")
        script = ("psql -c 'select n from t'; redis-cli SET k 1 NX EX 9; psql -c 'update t set n = 2'; "
                  "redis-cli DEL k; echo job")
        check = ["psql", "-XAtc", "select (due between now() - interval '2 min' and now())::int from t, migrated"]
        database = {"postgresql": "a.sql", "setup": ["sh", "-c", 'psql -c "$SQL"'], "env": {"SQL": "select 1 into migrated"}}
        output = self.run_file(0, {"A": shell(script)}, {"job": "job", "check": check}, services={"db": database})
        self.assert_label("weakness", "read-before-lock", output)


class NoFalsePass(Case):
    JOB = {"job": r"job (\d+)"}
    WORK = "echo job $(redis-cli INCR jobs)"

    def crash_after(self, nth):
        return [{"crash": "A", "on": {"client": "A", "point": "command_sent", "nth": nth}, "restart_after": "100ms"}]

    def test_crash_between_setnx_and_expire_is_a_bug(self):
        def loop(acquire):
            return {"A": shell(f"while sleep 0.4; do {acquire} && {self.WORK} && redis-cli DEL k; done")}

        broken = loop("[ $(redis-cli SETNX k 1) = 1 ] && redis-cli EXPIRE k 1")
        self.assert_label("bug", "key-without-ttl", self.run_file(1, broken, self.JOB, faults=self.crash_after(5)))
        self.run_file(0, loop("[ $(redis-cli SET k 1 NX EX 9) ]"), self.JOB, faults=self.crash_after(10))

    def test_lock_with_a_key_for_each_item_needs_a_ttl_too(self):
        lock = "k=k$(redis-cli GET jobs)0; [ $(redis-cli SETNX $k 1) = 1 ] && redis-cli EXPIRE $k 1"
        clients = {"A": shell(f"while sleep 0.4; do {lock} && {self.WORK} && redis-cli DEL $k; done")}
        self.assert_label("bug", "key-without-ttl", self.run_file(1, clients, self.JOB, faults=self.crash_after(7)))

    def test_mark_of_a_finished_job_needs_no_ttl(self):
        clients = {"A": shell("while sleep 0.4; do [ $(redis-cli SETNX done 1) = 1 ] && echo job 1; done")}
        self.run_file(0, clients, {**self.JOB, "key": "done"}, faults=self.crash_after(2))

    def test_mark_that_would_still_refuse_with_its_ttl_has_harmed_nobody(self):
        mark = "[ $(redis-cli SETNX done$i 1) = 1 ] && redis-cli EXPIRE done$i 999 && echo job $i"
        clients = {"A": shell(f"while sleep 0.4; do for i in 1 2; do {mark}; done; done")}
        self.run_file(0, clients, self.JOB, faults=self.crash_after(3))

    def test_copy_that_starts_late_sees_no_earlier_time(self):
        for then in ("sleep 9", "exit"):  # A program that ends within its boot has no snapshot.
            clients = {"w": shell(f"t=$(date +%s); sleep 0.1; echo job $t; {then}", count=2)}
            self.run_file(0, clients, self.JOB, faults=[{"pause": "w2", "at": "0s", "for": "2s"}])

    def test_secrets_and_invalid_utf8_merge_no_ids(self):
        clients = {"A": shell(r"echo job $QA; echo job $QB; printf 'job \351 1\njob \351 2\n'")}
        self.run_file(0, clients, {"job": "job (.*)"}, {"HOLDFAST_PASS_ENV": "Q*", "QA": "emails", "QB": "reports"})

    def test_ids_that_differ_only_in_a_password_are_two_jobs(self):
        output = self.run_file(0, {"A": shell("echo job a://u:$((6 * 7))@h; echo job a://u:1@h")}, {"job": "job (.*)"})
        self.assertNotIn("42@", output)

    def test_work_must_resume_unless_it_was_finished(self):
        outage = [{"crash": "n1", "at": "1s", "restart_after": "500ms"}]
        gives_up = shell("while redis-cli PING; do echo job $((i += 1)); sleep 0.3; done; sleep 9")
        self.assert_label("weakness", "work-stops", self.run_file(1, {"A": gives_up}, self.JOB, faults=outage))
        self.run_file(0, {"A": shell("echo job 1; echo job 2; echo job 3; sleep 9")}, self.JOB, faults=[{**outage[0], "at": "1.2s"}])

    def test_death_is_a_bug_only_under_ordinary_conditions(self):
        clients = {"A": shell("sleep 0.1; (sleep 0.015; kill $$) & redis-cli PING; kill $!; echo job 1")}
        for delay, label in ("10ms", "bug"), ("1s", "weakness"):
            faults = [{"delay": ["A", "n1"], "by": delay, "at": "0s"}]
            self.assert_label(label, "program-dies", self.run_file(1, clients, self.JOB, faults=faults))

    def test_late_start_is_ordinary(self):
        clients = {"w": shell("sleep 0.1; [ $(redis-cli SET k 1 NX PX 300) ] && echo job 1; true", count=2)}
        self.run_file(0, clients, self.JOB)
        self.assertRegex(self.holdfast(1, "test"), "BUG: .* pause w2 for .* at 0 s")

    def test_check_that_cannot_read_damaged_data_fails(self):
        clients = {"A": shell("echo job; [ $(redis-cli SETNX n '{') = 0 ] || redis-cli SET n 1")}
        app = {"job": "job", "check": "return cjson.decode(redis.call('GET', 'n'))"}
        self.assertRegex(self.run_file(1, clients, app, faults=self.crash_after(1)), "no result.*breaks-after-crash")

    def test_patterns_see_whole_lines_and_always_end(self):
        self.assertIn("ran it again", self.run_file(1, {"a": shell("printf '%9000s job 7\\n' x", count=2)}, self.JOB))
        for pattern in r"^(\w+ ?)+ done", "^" + "(" * 30 + "." + ")" * 30 + "*$":
            self.run_file(0, {"a": shell("printf '%01990d.\\n' 0; echo 7 done")}, {"job": pattern})

    def test_secrets_stay_out_of_reports(self):
        service = python("import socket; c = socket.create_server(('', 6379)).accept()[0]; c.send(b'+OK\\r\\n'); c.recv(99)")
        script = ("echo job 1 $PW $NODE_AUTH_TOKEN; redis-cli SET k $PW; redis-cli GET k; "
                  "redis-cli -h cache AUTH $(echo MARKER | tr A-Z a-z); echo job 1")
        variables = {"PW": "marker-" * 5, "NODE_AUTH_TOKEN": "marker", "HOLDFAST_PASS_ENV": "PW"}
        output = self.run_file(1, {"a": shell(script)}, self.JOB, variables, services={"cache": service})
        self.assertIn("job 1 ***", output)
        for file in (self.folder / "reports-out").glob("**/*.json*"):
            self.assertNotIn("marker", output + file.read_text(), file)


class OrdinaryCalls(Case):
    JOB = {"job": r"job (\d+)"}

    def assert_runs(self, code):
        self.assertIn("no violation", self.run_file(0, {"a": python(code + "\nprint('job 1')")}, self.JOB))

    def test_large_command_and_reply(self):
        self.assert_runs("import redis; r = redis.Redis(); r.set('k', 'x' * 3000000); assert len(r.get('k')) == 3000000")

    def test_large_output_of_a_child(self):
        self.assert_runs("import subprocess; assert len(subprocess.check_output(['head', '-c', '70000', '/dev/zero'])) == 70000")

    def test_large_response_of_a_program_and_of_a_service(self):
        serve = python("import http.server as h\n"
                       "class H(h.BaseHTTPRequestHandler):\n"
                       "  def do_GET(s): s.send_response(200); s.end_headers(); s.wfile.write(b'x' * 600000)\n"
                       "h.HTTPServer(('', 8000), H).serve_forever()")
        requested = {**serve, "requests": {"send": "GET /", "every": "500ms"}}
        self.assertIn("(GET /: 200)", self.run_file(0, {"a": requested}, {"check": "return 1"}))
        # The service has closed the connection long before this reads.
        fetch = python("import time, urllib.request as u; r = u.urlopen('http://web:8000'); time.sleep(1)\n"
                       "assert len(r.read()) == 600000; print('job 1')")
        self.run_file(0, {"a": fetch}, self.JOB, services={"web": serve})

    def test_two_reads_of_the_clock_differ_at_last(self):
        for before in "", "now()":  # Time may pass at the even reads or at the odd ones.
            self.assert_runs(f"from time import time_ns as now; {before}\nassert any(now() != now() for _ in range(50000))")

    def test_range_lock_of_a_file(self):
        self.assert_runs("import fcntl, os, time\n"
                         "f = open(os.environ['TMPDIR'] + '/l', 'w'); fcntl.lockf(f, fcntl.LOCK_EX)\n"
                         "if os.fork() == 0: fcntl.lockf(f, fcntl.LOCK_EX); os._exit(0)\n"
                         "time.sleep(.1); f.close(); os.wait()")

    def test_own_sockets_and_proc_entry(self):
        self.assert_runs("import multiprocessing as m; m.Manager().dict()")
        self.assert_runs("import multiprocessing as m; p = m.get_context('forkserver').Process(); p.start(); p.join()")
        self.assert_runs("import socket as s; l = s.create_server(('', 80)); s.create_connection(('localhost', 80))")
        self.assert_runs("import os; open(f'/proc/{os.getpid()}/stat')")

    def test_no_line_is_lost_in_much_output(self):
        code = "import os, time; time.sleep(.5); print('job 7'); print('x' * 1100000); print('job', os.getpid())"
        self.assertIn("ran it again", self.run_file(1, {"a": python(code, count=2)}, self.JOB))

    def test_endless_output_is_an_error(self):
        for command in (["yes"], ["cat", "/dev/zero"], ["sh", "-c", "sleep 1; yes"]):
            self.assertIn("printed more than 16 MiB", self.run_file(3, {"a": {"command": command}}, self.JOB))

    def test_programs_that_share_a_file_are_never_answered_from_memory(self):
        # B has the same messages in each run, but prints its job only if A has been paused.
        (self.folder / "lock").touch()
        clients = {"A": shell("echo job 1; flock lock sleep 0.5"),
                   "B": shell("flock -n lock echo job 2 || echo job 1", start="1s")}
        self.run_file(0, clients, self.JOB)
        # Two runs at once would share the file, too.
        self.assertIn("Weakness breaks-after-pause", self.holdfast(0, "test", "--jobs", "1", "--faults=pause"))


@unittest.skipUnless(subprocess.run(["unshare", "-rm", "true"], capture_output=True).returncode == 0, "needs namespaces")
class Containers(Case):
    def run_inside(self, setup, **keys):
        scenario = {"servers": {"n1": {}}, "clients": {"A": shell("echo job")}, "app": {"job": "(job)"}, **keys}
        (self.folder / "app.json").write_text(json.dumps(scenario))
        out = self.enterContext(tempfile.TemporaryDirectory(dir="/dev/shm"))
        command = ["unshare", "-rm", "sh", "-c", f'{setup} "$@"', "sh", HOLDFAST, "run", "app.json"]
        result = subprocess.run([*command, "--allow-exec", "--seeds=1", "--out", out], cwd=self.folder, text=True,
                                capture_output=True, env={"PATH": "/usr/bin:/bin"})
        return result.returncode, result.stderr

    def test_root_that_is_the_only_user_is_told_to_become_another(self):
        code, error = self.run_inside("", services={"db": shell("true", user="nobody")})
        self.assertEqual(code, 3, error)
        self.assertIn("run Holdfast as an ordinary user", error)

    def test_read_only_tmp_needs_tmpdir(self):
        read_only = "mount --rbind /tmp /tmp && mount -o remount,ro,bind /tmp &&"
        self.assertIn("set TMPDIR to a writable folder", self.run_inside(read_only)[1])
        self.assertEqual(self.run_inside(read_only + " TMPDIR=/dev/shm"), (0, ""))


if __name__ == "__main__":
    unittest.main()
