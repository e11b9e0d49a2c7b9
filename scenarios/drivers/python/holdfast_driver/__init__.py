"""The types that a driver file uses. All durations are in seconds.

Every function of a driver except describe() may return an awaitable. One asyncio event loop per
process runs them all, and keeps running between calls.
"""

from dataclasses import dataclass, field
from typing import Callable, Optional, Sequence, Union


@dataclass
class Config:
    """The scenario's lock settings. `client` and `nodes` are set only for connect()."""

    ttl: float
    retry: float
    watchdog: bool
    node_count: int
    sentinel: bool
    options: dict
    client: Optional[str] = None
    # Each node has "host" and "port", or "master" and a list of "sentinels". In a Redis Cluster,
    # the only node also has a list of the other nodes in "cluster".
    nodes: Sequence[dict] = ()
    cluster: bool = False
    # How many clients may hold the lock at once.
    permits: int = 1


@dataclass
class Description:
    """The result of describe(). Holdfast rejects scenarios that need an undeclared feature."""

    # "none", "deadline" or "until_lost".
    claim: str = "none"
    # The server key, such as "lock:$key". None infers it. False means that there is none.
    key: Union[str, bool, None] = None
    # The distributions whose versions appear in reports. By default, they are guessed.
    packages: Sequence[str] = ()
    # Maps the name of each accepted option to bool, int, float or str.
    options: dict = field(default_factory=dict)
    # Sets of options that Holdfast tries as fixes.
    fixes: Sequence[dict] = ()
    extend: bool = False
    watchdog: bool = False
    sentinel: bool = False
    multiple_nodes: bool = False
    cluster: bool = False
    # Whether a thread that holds a lock may acquire it again. Each Lease releases one level.
    reentrant: bool = False
    # Whether acquire takes all of Request.keys, or none, and returns one Lease for them.
    acquire_all: bool = False
    # Any other reason to reject this Config.
    unsupported: Optional[str] = None
    # The scenario's "backend".
    backend: str = "redis"
    # Whether connect() returns a Store instead of an acquire function.
    store: bool = False
    # How many holders the lock admits. It must equal Config.permits.
    permits: int = 1
    # Whether acquire honours Request.mode.
    read_mode: bool = False
    # What acquire does with Request.wait: "limited" honours it, "once" makes a single attempt, and
    # "unlimited" blocks until it has the lock.
    wait: Optional[str] = None
    # Whether connect() returns campaign(key, on_gain, on_loss) instead of an acquire function. That
    # starts a candidate for leader in the background, and returns the function that stops it and
    # resigns. Any thread may call the callbacks. The host then sets `claim` and `wait`.
    election: bool = False


@dataclass
class Request:
    """The argument of an acquire. Any thread may call the callbacks."""

    key: str
    ttl: float
    # How long to retry. 0 means one attempt.
    wait: float
    # Reports that the library has notified the application of a loss.
    on_lost: Callable[[], None]
    # Reports that the library has moved its deadline in the background.
    on_renewed: Callable[[], None]
    # All keys of an acquire_all step. Otherwise only `key`.
    keys: Sequence[str] = ()
    # "write", or "read" for a lock that readers share.
    mode: str = "write"
    # The number of the calling thread within its process, from 0.
    caller: int = 0


@dataclass
class Lease:
    """An acquired lock. `release` and `extend` fail by raising, or by returning False or 0."""

    release: Callable[[], object]
    # The value that identifies the owner on the server, if the library reveals it.
    token: Union[str, bytes, None] = None
    # Returns whether the library considers the lock held.
    held: Optional[Callable[[], bool]] = None
    # Resets the lease to the given TTL.
    extend: Optional[Callable[[float], object]] = None
    # Returns the time until the library's deadline. Required for the claim "deadline".
    remaining: Optional[Callable[[], float]] = None
    fencing_token: Optional[int] = None


@dataclass
class Store:
    """Keeps the guarded resources, for optimistic locking. An exception is an unknown outcome."""

    # Returns a resource's value, or None if it was never written.
    read: Callable[[str], Optional[int]]
    # Sets a resource's value. Returns False if the write was rejected.
    write: Callable[[str, int], bool]


class Cancelled(KeyboardInterrupt):
    """What a `cancel` fault raises in the thread that is acquiring a lock."""


class DriverError(Exception):
    """A mistake in the driver, as opposed to an error that its library reports."""
