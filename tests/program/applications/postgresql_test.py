"""Applications whose data is in PostgreSQL."""

import re
import textwrap
from pathlib import Path

import pytest
from harness.applications import BUY, python, run_app, shell, web
from harness.program import write

pytestmark = pytest.mark.applications
CONNECT = "import psycopg2; database = psycopg2.connect('')"


def test_development_settings_work_and_one_set_up_fills_both_stores():
    setup = "psql -c 'select 7 n into t' && redis-cli SET n $(psql -XAtc 'table t')"
    database = {"postgresql": True, "user": "Shop", "database": "my-shop", "setup": ["sh", "-c", setup]}
    script = "echo job $(psql postgresql://Shop:any@localhost/my-shop -XAtc 'table t') $(redis-cli GET n)"
    run_app(0, {"A": shell(script)}, {"job": "(job) 7 7"}, services={"db": database})


def run_sql(code, schema, clients, query, variables={}, app={}, **keys):
    write("a.sql", schema)
    return run_app(code, clients, {"check": ["psql", "-XAtc", query], **app}, variables,
                   services={"db": {"postgresql": "a.sql"}}, **keys)


def test_conditional_update_guards_only_its_own_rows():
    shop = web("""
            with database, database.cursor() as sql:
                sql.execute("select count(*) from orders where buyer = 1")
                if sql.fetchone() == (0,):
                    time.sleep(0.3)
                    sql.execute("update stock set n = n - 1 where id = 1 and n > 0")
                    sql.execute("insert into orders values (%s, 1)", (time.time_ns(),))
            return 200, "" """, CONNECT, count=2, requests=BUY)
    result = run_sql(1, "create table orders (id bigint, buyer int); select 1 id, 100 n into stock", {"shop": shop},
                     "select count(*) <= 1, count(*) orders from orders", until="1s")
    assert "no-lock" in result.bugs
    assert re.search(r"failed: orders = 2 .* > \S+ shop\d #1 insert into orders", result.text)


def test_wrong_data_without_an_overlap_is_no_race():
    seats = web("""
            if path == "/hold":
                store.set("seat", "ann", nx=True, ex=60)
            elif store.getdel("seat"):
                database.cursor().execute("insert into tickets values (1)")
            return 200, "" """, CONNECT + "; database.autocommit = True", requests=[{**BUY, "send": "POST /hold"}, BUY])
    result = run_sql(1, "create table tickets (seat int)", {"A": seats}, "select count(*) <= 1 from tickets", until="1s")
    assert "logic-error" in result.bugs
    assert "requests" not in result.scenarios[0]["violations"][0]


@pytest.mark.parametrize("clean_up", ["database.close()", "sql.execute('reset all'); database.close()"])
@pytest.mark.parametrize("ending, bugs", [("store.delete(key); time.sleep(1); database.commit()", {"commit-after-unlock"}),
                                          ("time.sleep(1); database.commit(); store.delete(key)", set())])
def test_clean_up_after_a_response_leaves_other_threads_their_requests(clean_up, ending, bugs):
    """Django closes a request's connection in this way. Only order 3 is slow enough to be paid twice."""
    shop = python(textwrap.dedent(f"""
            import http.server, psycopg2, redis, time; store = redis.Redis()
            class Handler(http.server.BaseHTTPRequestHandler):
                def do_POST(self):
                    database, n = psycopg2.connect(''), int(self.path[1:])
                    sql, key = database.cursor(), f"lock:{{n}}"
                    if n == 3 and store.set(key, 1, nx=True, ex=60):
                        sql.execute("select count(*) from payments where n = 3")
                        if sql.fetchone() == (0,):
                            sql.execute("insert into payments values (3)")
                        {ending}
                    elif n != 3:
                        sql.execute("insert into payments values (%s)", [n])
                        database.commit()
                    self.wfile.write(b"HTTP/1.0 200 OK\\r\\n\\r\\n")
                    {clean_up}
            http.server.ThreadingHTTPServer(("", 8000), Handler).serve_forever()"""),
                  count=2, requests={**BUY, "send": "POST /$N"})
    result = run_sql(len(bugs), "create table payments (n int)", {"shop": shop},
                     "select count(*) = 1 from payments where n = 3", until="1s")
    assert result.bugs == bugs
    for run in result.scenarios[0]["violations"]:
        assert {step["request"] for step in run["requests"]} == {3}


def test_requests_that_an_event_loop_reads_together_stay_apart():
    shop = python(textwrap.dedent(f"""
            import asyncio, redis, time; store = redis.Redis(); {CONNECT}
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
    result = run_sql(0, "create table sales (n int)", {"shop": shop}, "select count(*) > 0 from sales", seeds=3)
    assert "no violation" in result.text
    assert "read-before-lock" not in result.text


def test_lock_of_a_client_with_an_io_thread_gets_no_weakness():
    shop = web("""
            token = os.urandom(16).hex()
            time.sleep(random.random() / 2)
            while not io.submit(store.set, "k", token, nx=True, ex=9).result():
                time.sleep(0.02)
            with database, database.cursor() as sql:
                sql.execute("select n from t")
                sql.execute("update t set n = %s", [sql.fetchone()[0] + 1])
            io.submit(store.eval, "redis.call('DEL', KEYS[1])", 1, "k", token).result()
            return 200, "" """, CONNECT + "; import os, random, concurrent.futures as f; io = f.ThreadPoolExecutor(1)\n"
               "http.server.HTTPServer = http.server.ThreadingHTTPServer", requests=BUY)
    assert "no violation" in run_sql(0, "select 0 n into t", {"shop": shop}, "select n = $SUCCEEDED from t").text


@pytest.mark.parametrize("token", ["1", "os.urandom(16).hex()"])
def test_of_two_acquires_in_one_instant_the_one_that_arrives_first_has_the_lock(token):
    shop = web(f"""
                time.sleep(0.5 - time.monotonic() % 0.5)
                if not store.set("k", {token}, nx=True, ex=9):
                    return 409, ""
                with database, database.cursor() as sql:
                    sql.execute("select n from t")
                    sql.execute("update t set n = %s", [sql.fetchone()[0] + 1])
                return 200, str(store.delete("k"))""",
               CONNECT + "; import os; http.server.HTTPServer = http.server.ThreadingHTTPServer", requests=BUY)
    assert "no violation" in run_sql(0, "select 0 n into t", {"shop": shop}, "select n = $SUCCEEDED from t").text


def test_secrets_are_masked_in_every_encoding_and_change_no_finding():
    write("shop.py", textwrap.dedent(f"""\
            import os, redis, time; {CONNECT}; database.autocommit = True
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
    result = run_sql(1, "select 100 n, '' note into orders", {"a": {"command": ["python3", "shop.py"], "count": 2}},
                     "select n = 98, note from orders", variables, {"job": "job"})
    assert "read-before-lock" in result.bugs
    assert "100|é***" in result.text
    assert "shop.py:4, from shop.py:6" in result.text
    for file in Path("reports-out").glob("**/*.*"):
        assert not re.search("hunter|" + b"hunter".hex(), result.text + file.read_text()), file
