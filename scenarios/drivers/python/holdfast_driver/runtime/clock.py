"""Replaces the clocks of `time` and `datetime`."""

import datetime
import os
import time

from .builtin import Builtin


class Clock:
    """The client's monotonic and wall clocks, in microseconds. Only a step changes them."""

    now = 0
    wall = 0


def install(clock):
    os.environ["TZ"] = "UTC"
    time.tzset()

    def read(clock_id):
        return clock.wall if clock_id == time.CLOCK_REALTIME else clock.now

    time.time = Builtin(lambda: clock.wall / 1e6)
    time.time_ns = Builtin(lambda: clock.wall * 1000)
    time.monotonic = time.perf_counter = Builtin(lambda: clock.now / 1e6)
    time.monotonic_ns = time.perf_counter_ns = Builtin(lambda: clock.now * 1000)
    time.process_time = time.thread_time = Builtin(lambda: 0.0)
    time.process_time_ns = time.thread_time_ns = Builtin(lambda: 0)
    time.clock_gettime = Builtin(lambda clock_id: read(clock_id) / 1e6)
    time.clock_gettime_ns = Builtin(lambda clock_id: read(clock_id) * 1000)
    _install_calendar()
    _install_datetime()


def _install_calendar():
    def default_to_now(convert):
        return Builtin(lambda seconds=None: convert(time.time() if seconds is None else seconds))

    strftime, asctime = time.strftime, time.asctime
    time.gmtime = default_to_now(time.gmtime)
    time.localtime = default_to_now(time.localtime)
    time.ctime = default_to_now(time.ctime)
    time.strftime = Builtin(lambda text, when=None: strftime(text, when or time.localtime()))
    time.asctime = Builtin(lambda when=None: asctime(when or time.localtime()))


def _install_datetime():
    real = datetime.datetime

    class AcceptsRealInstances(type):
        def __instancecheck__(cls, value):
            return type.__instancecheck__(real if cls is Datetime else cls, value)

    class Datetime(real, metaclass=AcceptsRealInstances):
        __slots__ = ()  # C extensions check the size of this type.

        @classmethod
        def now(cls, tz=None):
            return cls.fromtimestamp(time.time(), tz)

        @classmethod
        def utcnow(cls):
            return cls.now(datetime.timezone.utc).replace(tzinfo=None)

    # pickle finds a class by these names.
    Datetime.__module__ = Datetime.__name__ = Datetime.__qualname__ = "datetime"
    datetime.datetime = Datetime
