"""More forms of the stock example. Those named ok_* are correct, and should get no warning."""
import os
import socket
import time

import psycopg2
import redis
from flask import Flask

app = Flask(__name__)
store = redis.Redis.from_url(os.environ["REDIS_URL"])
database = psycopg2.connect(os.environ["DATABASE_URL"])
database.autocommit = True


def sql(text, *values):
    with database.cursor() as cursor:
        cursor.execute(text, values)
        return cursor.fetchone()[0] if cursor.description else cursor.rowcount


def lock(key="lock:stock"):
    return store.lock(key, timeout=2, sleep=0.005)


def sell():
    left = sql("select n from stock")
    time.sleep(0.03)
    sql("update stock set n = %s", left - 1)
    sql("insert into sales values (%s)", left)


def bad_failed_acquire():
    mine = lock()
    has_lock = mine.acquire(blocking=False)
    sell()
    if has_lock:
        mine.release()


def bad_two_keys():
    with lock("lock:" + socket.gethostname()):
        sell()


def bad_one_path_without_lock():
    if socket.gethostname() == "shop1":
        return sell()
    with lock():
        sell()


def ok_log_after_unlock():
    with lock():
        left = sql("select n from stock")
        sql("update stock set n = %s", left - 1)
    sql("insert into sales values (%s)", left)


def ok_early_look_then_relative_update():
    if sql("select n from stock") > 0:
        with lock():
            sql("update stock set n = n - 1")
            sql("insert into sales values (0)")


def ok_compare_and_set():
    left = sql("select n from stock")
    with lock():
        if sql("update stock set n = %s where n = %s", left - 1, left):
            sql("insert into sales values (%s)", left)


def ok_row_lock_and_late_commit():
    sql("begin")
    with lock():
        left = sql("select n from stock for update")
        sql("update stock set n = %s", left - 1)
        sql("insert into sales values (%s)", left)
    sql("commit")


def ok_serializable_and_late_commit():
    sql("begin isolation level serializable")
    try:
        with lock():
            sell()
    except psycopg2.errors.SerializationFailure:
        pass
    sql("commit")  # This rolls back after an error.


# The network does not show that this read is unused.
def suspect_early_read_only_for_the_log():
    print("before:", sql("select n from stock"))
    with lock():
        sql("update stock set n = 99 - (select count(*) from sales)")
        sql("insert into sales values (0)")


def ok_lock_only_saves_work():
    with lock():
        sql("select n from stock")
    left = sql("update stock set n = n - 1 returning n")
    sql("insert into sales values (%s)", left)


def ok_cache_and_idempotency_key():
    store.set("cache:price", 5, ex=60)
    store.set(f"seen:{time.time_ns()}", 1, nx=True, ex=60)
    with lock():
        sell()


@app.post("/<form>")
def serve(form):
    globals()[form]()
    return "done"
