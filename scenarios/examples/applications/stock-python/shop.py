"""Sells one item for each request, under a Redis lock. The rows are in PostgreSQL."""

import os
import time

import psycopg2
import redis
from flask import Flask

app = Flask(__name__)
store = redis.Redis.from_url(os.environ["REDIS_URL"], socket_timeout=5)
database = psycopg2.connect(os.environ["DATABASE_URL"])


def stock_lock():
    return store.lock("lock:stock", timeout=2, sleep=0.005, blocking_timeout=0.2)


def sell():
    with database.cursor() as sql:
        sql.execute("select n from stock")
        (left,) = sql.fetchone()
        time.sleep(0.03)  # The payment.
        sql.execute("update stock set n = %s", (left - 1,))
        sql.execute("insert into sales values (%s)", (left,))
    return "sold"


@app.post("/broken")
def commit_after_unlock():
    with database, stock_lock():
        return sell()


@app.post("/fixed")
def commit_before_unlock():
    with stock_lock(), database:
        return sell()


@app.errorhandler(redis.exceptions.LockError)
def busy(_error):
    return "busy", 503
