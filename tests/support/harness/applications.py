"""Builds small applications from shell and Python snippets, and runs them as app.json."""

import textwrap

from harness.program import holdfast, read_json, write

SYSTEM_PATH = {"PATH": "/usr/bin:/bin"}
JOB = {"job": r"job (\d+)"}
STEPS = {"lock": 'until [ "$(redis-cli SET k$KEY $$ NX PX 500)" ]; do sleep 0.06; done',
         "try": "redis-cli SET k $$ NX PX 500", "unlock": "redis-cli DEL k$KEY", "read": "n=$(redis-cli GET n)",
         "write": "redis-cli SET n $((n + 1)); redis-cli INCR done; echo job 1",
         "work": "sleep 0.1", "dawdle": "sleep 1", "other": "KEY=2",
         "call": "redis-cli -h bank PING & call=$!; (sleep $LIMIT; kill $call) & wait $call"}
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


def write_app(clients, app, **keys):
    write("app.json", {"servers": {"n1": {}}, "clients": clients, "app": app, "until": "3s", "seeds": 1, **keys})


def search_app(status, clients, app, *options, **keys):
    write_app(clients, app, **keys)
    return holdfast("test app.json --jobs=1", *options, status=status, env=SYSTEM_PATH)


def run_app(status, clients, app, variables={}, **keys):
    write_app(clients, app, **keys)
    return holdfast("run app.json --allow-exec --explain --trace", status=status, env=SYSTEM_PATH | variables)


def fingerprint():
    """Returns the fingerprint of the last `run_app`."""
    return read_json("reports-out/report.json")["scenarios"][0]["traces"][0]["fingerprint"]
