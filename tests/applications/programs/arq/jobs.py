"""A unique cron job that is due every four seconds."""

import os

from arq import cron
from arq.connections import RedisSettings


async def tick(context):
    pass


class Settings:
    cron_jobs = [cron(tick, second=set(range(0, 60, 4)), unique=True)]
    redis_settings = RedisSettings(host=os.environ["REDIS_HOST"])
