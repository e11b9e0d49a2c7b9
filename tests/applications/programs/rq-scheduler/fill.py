"""Schedules 40 jobs that are due in two seconds."""

import datetime
import os

import redis
import rq_scheduler

scheduler = rq_scheduler.Scheduler(connection=redis.Redis.from_url(os.environ["REDIS_URL"]))
for number in range(40):
    scheduler.enqueue_in(datetime.timedelta(seconds=2), "os.getpid", job_id=f"job-{number}")
