"""One task under lock_task. As a program, this enqueues it once a second."""

import os
import time

from huey import RedisHuey

huey = RedisHuey("shop", url=os.environ["REDIS_URL"])


@huey.task()
@huey.lock_task("report", ttl=int(os.environ.get("TTL", 0)) or None)
def report():
    print("report started")
    time.sleep(2.5)
    print("report finished")


if __name__ == "__main__":
    import tasks
    while True:
        tasks.report()
        time.sleep(1)
