"""Sends a digest every 10 s. RedBeat's lock lets only one of several schedulers work."""

import os
import time

from celery import Celery

app = Celery("tasks", broker=os.environ["REDIS_URL"])
app.conf.beat_schedule = {"digest": {"task": "tasks.digest", "schedule": 10.0}}
app.conf.beat_max_loop_interval = 2
app.conf.redbeat_lock_timeout = 6
if os.environ.get("LOCK") == "off":
    app.conf.redbeat_lock_key = None


@app.task
def digest():
    print(f"digest for period {time.time() // 10:.0f}")
