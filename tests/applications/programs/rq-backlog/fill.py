"""Schedules a backlog of jobs, all of which are due."""
from datetime import datetime, timezone

from redis import Redis
from rq import Queue

queue = Queue(connection=Redis())
for number in range(150):
    queue.enqueue_at(datetime.now(timezone.utc), print, "mail", number)
