"""Draws attacks: scenarios with one incident of a row, at a random moment and with random callers.

Client A meets the fault, and the other clients are its rivals. All times are in seconds.

An attack is what an operator would call by the row's name. Its forms come from the catalogue, and from Redis's documentation of
Sentinel, Cluster and persistence. The servers' response is part of the incident, such as a failover during a long restart.

An attack must not win by choosing a length that the row does not state. A failover has no size, so a replica lags by at most 1 s,
and an operator promotes at once. In a split, the operator may take up to one TTL, because the old master goes on working.

A blocked time includes the time of a failover, so its attacks are narrower:

- The operator promotes at once in a split too.
- A dead or hung master does not return, and a split does not heal. Otherwise the attack would choose how long WAIT has no replica.
- All callers wait in the lock with its own retry delay.

To attack "blocked until repaired", everything is repaired once the failover and the hold in progress are over. The lock then has
time for TCP's retransmissions, two elections, a full sync and the expiry of a key.
"""

import math

from lock_files import duration

SOON = 0.01  # Longer than an acquire without a fault, which takes a few round trips of 0.4 ms.
LONGEST_LAG = 1  # Replicas acknowledge once a second, so an operator cannot tell a shorter lag from none.
ON_LINKS = ("network delay", "partition", "outage")
STOPS_MASTERS = ("outage", "restart", "power loss")
SEEDS_OF_ELECTION = 20  # These find a result that one election in seven has, 19 times out of 20.
NAME_MOVES = {"name_moves_after": "100ms"}  # Until the name moves, Redis has an outage, which is another row.


class Attack:
    def __init__(self, rng, lock, row, size, blocked=None, repairs=False, hangs=False):
        """Draws an attack. With `blocked`, all callers are waiters, and they outlast that much blocked time.

        With `repairs`, dead servers restart and the network heals. With `hangs`, an outage is a master that hangs.
        """
        self.rng, self.lock, self.row, self.size, self.hangs = rng, lock, row, size, hangs
        self.only_waiters = blocked is not None
        self.repair = lock.repair_time if repairs else None
        self.work = size if row == "long work" else lock.work
        self.start = rng.uniform(0.1, 1.1)  # Covers all phases of the servers' timers, such as fsync each second.
        self.rivals = [f"B{i + 1}" for i in range(lock.permits + rng.choice([0, 0, 1]))]

        # TCP can double a fault. An election takes up to 10 s. Holdfast calls a lock stuck after 2.5 TTLs.
        self.patience = 2 * self.work + 2 * size + 1.5 * lock.ttl + (lock.detection + 10 if lock.fails_over else 0)
        if self.only_waiters:
            self.patience += 3 * self.work + 2 * lock.ttl + 2 * blocked

        self.first_job = self.work if rng.random() < 0.85 else self.draw_work()
        self.failpoint, self.offset = self.draw_moment()
        self.clients = {"A": self.draw_victim()} | {name: self.draw_rival() for name in self.rivals}
        self.late_start = []
        self.faults = FAULTS[row](self) + self.late_start

    def scenario(self, lock_file):
        resource = {"fencing": self.lock.resource.get("fencing", False)}
        if self.lock.permits == 1:
            resource["checked_by"] = ["lost-update"]
        return {"lock_file": str(lock_file), "guarded": {"data": resource}, "clients": self.clients,
                "faults": self.faults, "until": duration(self.start + self.patience + self.work), "seeds": self.seeds()}

    def seeds(self):
        """Returns how often the attack runs. An election takes a random time, and so needs many runs."""
        stops_master = any(fault.get("pause", fault.get("crash")) in self.lock.masters for fault in self.faults)
        # A Sentinel counts from its last PING, which can be a second old.
        is_noticed = self.row in STOPS_MASTERS and stops_master and self.size > self.lock.detection - 1
        starts_election = self.lock.fails_over and (is_noticed or self.row in ("failover", "split brain"))
        return SEEDS_OF_ELECTION if starts_election else 1

    # The callers

    def draw_work(self):
        return self.rng.choice([self.work, self.work, self.rng.uniform(0, self.work), min(self.work, 0.001)])

    def job(self, call, work):
        check = [{"check_held": "job"}] if self.lock.aborts_on_loss and not self.lock.is_built_in else []
        return [{"acquire": "job", "wait": duration(self.patience), "on_failure": "retry"} | call, {"read": "data"},
                {"work": duration(work)}, *check, {"write": "data", "add": 1}, {"release": "job"}]

    def draw_call(self, share_of_waiters):
        """Returns the options of an acquire that either waits in the lock, or makes frequent single tries."""
        if self.only_waiters or self.rng.random() < share_of_waiters:
            return {"retry": duration(self.lock.retry)}

        # A tolerance that is 10 % too high leaves a gap for two tries. The lower limit bounds the cost.
        interval = min(max(self.size / 25, self.lock.ttl / 250), self.lock.ttl / 40)
        if not self.size:
            interval *= self.rng.choice([2, 5, 10])
        return {"retry": duration(interval * self.rng.uniform(0.8, 1)), "wait_per_call": "0s"}

    def draw_victim(self):
        call = self.draw_call(share_of_waiters=0.7)
        steps = [{"sleep": duration(self.start)}, *self.job(call, self.first_job)]
        if self.rng.random() < 0.5:
            steps += self.job(call, self.draw_work())
        return steps

    def draw_rival(self):
        call = self.draw_call(share_of_waiters=0.15)
        # Most rivals come just after A. The others come before it, together with it, or during its job.
        arrival = self.rng.choice([SOON] * 9 + [-SOON, 0, self.rng.uniform(0, self.work)])
        if self.is_slow_acquire() and arrival == SOON:
            arrival += self.rng.choice([0, 0, self.size])
        steps = [{"sleep": duration(self.start + arrival)}]

        if self.lock.permits > 1:  # Keep the other permits in use until A's has expired.
            jobs = math.ceil(self.lock.ttl / max(self.work, self.lock.ttl / 20)) + 1
            return steps + [{"repeat": jobs, "steps": self.job(call, self.work)}]
        for _ in range(self.rng.choice([1, 1, 2])):
            steps += self.job(call, self.draw_work())
        return steps

    def is_slow_acquire(self):
        """Returns whether the fault can delay A's first request, so that an early rival would overtake it."""
        return self.row == "network delay" and not self.failpoint and self.offset < self.start

    # The moment

    def draw_moment(self):
        """Returns a failpoint of A and the time after it, or None and the time since the start of the run."""
        rng, lock = self.rng, self.lock
        points = ["before_read", "before_write", "before_release", "released"]
        if lock.is_built_in:
            points.append("quorum_counted")
        if lock.has_steps:
            points.append("protocol_step")

        before_acquire = (None, self.start - rng.choice([0.001, 0.05]))
        moments = [before_acquire, before_acquire,
                   ({"point": "command_sent" if lock.is_driver else "acquire_sent"}, 0),
                   ({"point": "acquired"}, 0),
                   ({"point": "acquired"}, rng.uniform(0, self.first_job)),
                   ({"point": "acquired"}, max(0, self.first_job - SOON)),
                   ({"point": rng.choice(points)}, 0),
                   (None, self.start + rng.uniform(0, 1.5 * self.first_job))]

        # Favour the worst moments of a lease that is not renewed: a late grant, and a pause that outlasts the key.
        if self.row in ON_LINKS:
            moments += (2 if lock.watchdog else 12) * [before_acquire]
        if self.row in ("pause", "partition"):
            moments += (1 if lock.watchdog else 5) * [({"point": "before_write"}, 0)]

        period = lock.renewal_period
        if lock.watchdog and self.first_job > period:
            nth = rng.choice([1, rng.randint(1, int(self.first_job / period))])
            moments += (6 if self.size else 3) * [({"point": "acquired"}, nth * period - SOON)]
            if lock.is_driver:
                moments.append(({"point": "acquired"}, nth * period + SOON))
            else:
                moments += [({"point": point, "nth": nth}, 0) for point in ("before_renew", "renewed")]
        return rng.choice(moments)

    def when(self, later=0):
        """Returns the trigger of a fault that begins at the attack's moment, or so much later."""
        time = self.offset + later
        if not self.failpoint:
            return {"at": duration(time)}
        return {"on": {"client": "A"} | self.failpoint} | ({"after": duration(time)} if time else {})

    # The faults

    def on_each(self, kind, targets, options=None, later=0):
        return [{kind: target} | (options or {}) | self.when(later) for target in targets]

    def on_links(self, kind, hosts, options):
        return self.on_each(kind, [["A", host] for host in hosts], options)

    def reject_writes(self, masters, options):
        error = {"text": "MISCONF Errors writing to the AOF file", "writes_only": True}
        return self.on_each("error", masters, error | options)

    def some_masters(self):
        """Returns all masters of the lock, or a bare majority, or one."""
        count = len(self.lock.masters)
        return self.rng.sample(self.lock.masters, self.rng.choice([count, count, count, count // 2 + 1, 1]))

    def draw_cut(self, modes):
        """Returns the options of a partition that lasts for the attack's size. It may cut only one direction."""
        options = {"for": duration(self.size), "mode": self.rng.choice(modes)}
        if options["mode"] in ("hold", "buffer"):
            options |= self.rng.choice([{}, {}, {"direction": "to_server"}] + 3 * [{"direction": "to_client"}])
        return options

    def pause(self):
        size = {"for": duration(self.size)}
        forms = 5 * [("pause", size)] + [("clock", size | {"freeze": True}),
                                         ("clock", {"rate_ppm": -800_000, "for": duration(self.size / 0.8)})]
        if self.lock.is_built_in and self.lock.watchdog:
            forms.append(("pause", size | {"thread": self.rng.choice(["watchdog", "caller"])}))
        kind, options = self.rng.choice(forms)
        return self.on_each(kind, ["A"], options)

    def network_delay(self):
        replies = {"by": duration(self.size), "direction": "to_client"}
        options = self.rng.choice([replies, replies, replies | {"direction": "to_server"},
                                   {"by": duration(self.size / 2)}])
        if self.only_waiters or self.rng.random() < 0.3:
            options["for"] = duration(self.rng.uniform(SOON, self.work + self.lock.ttl))
        return self.on_links("delay", self.rng.choice([self.lock.masters, [*self.lock.hosts, "guarded"]]), options)

    def partition(self):
        options = self.draw_cut(["hold", "hold", "hold", "buffer", "refuse"])
        return self.on_links("partition", [*self.lock.hosts, "guarded"], options)

    def outage(self):
        masters, size = self.some_masters(), {"for": duration(self.size)}
        form = "hangs" if self.hangs else self.rng.choice(["unreachable"] * 5 + ["rejects writes", "hangs"])
        if form == "rejects writes":
            return self.reject_writes(masters, size | self.rng.choice([{}, {"client": "A"}]))
        if form == "hangs":
            return self.on_each("pause", masters, size)
        options = self.draw_cut(["hold", "hold", "hold", "hold", "buffer", "refuse", "stall"])
        return self.on_links("partition", self.rng.choice([masters, masters, self.lock.hosts]), options)

    def server_clock(self):
        how, sign = self.rng.choice([("step", "+")] * 6 + [("slew", "+"), ("step", "-")])
        return self.on_each("clock", self.some_masters(), {how: sign + duration(self.size)})

    def client_clock(self):
        return self.on_each("clock", ["A"], {"step": self.rng.choice("+-") + duration(self.size)})

    def client_crash(self):
        others = self.rng.choice([self.lock.permits - 1, self.rng.randrange(self.lock.permits)])
        return self.on_each("crash", ["A", *self.rivals[:others]])

    def cancel(self):
        return self.on_each("cancel", [self.rng.choice(["A", "A", "B1"])])

    def dropped_reply(self):
        return self.on_links("drop_reply", self.lock.masters, {"reset": True})

    def minority_outage(self):
        servers = self.rng.sample(self.lock.masters, self.size)
        kind = self.rng.choice(["crash", "pause", "error"])
        end = self.draw_end() if kind == "pause" else self.repair  # A crash that ends is a restart.
        options = ends_after(end, "restart_after" if kind == "crash" else "for")
        return self.reject_writes(servers, options) if kind == "error" else self.on_each(kind, servers, options)

    def restart(self):
        servers = self.some_masters()
        if self.lock.replicas and self.rng.random() < 0.15:
            servers = [self.rng.choice(self.lock.replicas)]
        is_orderly = self.lock.saves_data and self.rng.random() < 0.3
        return self.on_each("crash", servers, self.downtime() | {"orderly": is_orderly})

    def power_loss(self):
        """Cuts the power of the masters' machines, or of all machines."""
        servers, sentinels = self.some_masters(), self.lock.sentinels[:self.rng.choice([0, 1])]
        if self.lock.replicas and self.rng.random() < 0.15:
            servers, sentinels = [*self.lock.masters, *self.lock.replicas], self.lock.sentinels
        return (self.on_each("crash", servers, self.downtime() | {"power_loss": True})
                + self.on_each("crash", sentinels, self.downtime()))

    def downtime(self):
        return {"restart_after": duration(max(self.size, 1e-6))}

    def eviction(self):
        if self.rng.random() < 0.5:
            return self.on_each("flush", self.lock.masters)
        keys = ["job", "job:fence{job}"] if self.lock.has_tokens else ["job"]
        return self.on_each("evict", self.lock.masters, {"key": self.rng.choice(keys)})

    # The failovers

    def failover(self):
        return self.rng.choice([self.master_dies, self.master_dies, self.master_hangs, self.planned, self.planned])()

    def draw_lag(self):
        """Returns the links to the replicas that lag, and for how long they have lagged when the failover begins."""
        master, replicas = self.lock.masters[0], self.lock.replicas
        lagging = self.rng.sample(replicas, self.rng.choice([len(replicas), self.rng.randint(0, len(replicas))]))
        lag = self.rng.choice([2 * SOON, self.rng.uniform(0, LONGEST_LAG), LONGEST_LAG])
        return [[master, replica] for replica in lagging], lag

    def draw_end(self):
        """Returns a length that outlasts the servers' detection of a fault, or None for a fault that never ends."""
        if self.only_waiters or self.rng.random() < 0.5:
            return self.repair
        return self.lock.detection + self.rng.uniform(1, 5 + self.lock.ttl)

    def promote(self, replicas, options, later):
        """Returns an operator's promotion, unless the servers fail over by themselves."""
        if self.lock.fails_over:
            return []
        if "name_moves_after" in options and self.rng.random() < 0.6:
            self.start_rival_late(later + 0.1)
        return self.on_each("promote", [self.rng.choice(replicas)], options | {"replicas_follow_after": "0s"}, later)

    def start_rival_late(self, later):
        """Restarts B1 before its first call, because only a new process is sure to connect to the new master."""
        self.clients["B1"][0] = {"sleep": duration(SOON)}
        start = self.offset + (self.start if self.failpoint else 0) + later
        self.late_start = [{"crash": "B1", "at": duration(SOON / 2), "restart_after": duration(start)}]

    def lose_master(self, kind, hosts, end):
        """Crashes or pauses the hosts until `end`. The writes that a lagging replica lacks never reach it."""
        links, lag = self.draw_lag()
        stop = ends_after(end, "for" if kind == "pause" else "restart_after")
        if kind == "crash" and not self.lock.fails_over:
            stop = {}  # The operator restarts it as a replica.
        operator = self.rng.choice([{}, NAME_MOVES]) | ends_after(end, "old_master_returns_after")
        return (self.on_each("partition", links, ends_after(end and lag + end, "for"))
                + self.on_each(kind, hosts, stop, lag) + self.promote(self.lock.replicas, operator, lag))

    def master_dies(self):
        sentinels = self.lock.sentinels[:self.rng.choice([0, 1, 1])]
        end = self.repair if self.lock.fails_over else self.draw_end()  # To return before an election is a restart.
        return self.lose_master("crash", [self.lock.masters[0], *sentinels], end)

    def master_hangs(self):
        return self.lose_master("pause", self.lock.masters[:1], self.draw_end())

    def planned(self):
        """Moves the lock between healthy servers, so any lag ends."""
        rng, lock = self.rng, self.lock
        links, lag = self.draw_lag()
        lags = self.on_each("partition", links, {"mode": "buffer", "for": duration(LONGEST_LAG)})
        if lock.sentinels:
            return lags + self.on_each("failover", [rng.choice(lock.sentinels)], {}, lag)
        if not lock.other_shards:
            return lags + self.promote(lock.replicas, NAME_MOVES | {"old_master_demoted_after": "0s"}, lag)
        mode = rng.choice([{}, {"mode": "force"}, {"mode": "takeover"}])
        return lags + self.on_each("failover", [rng.choice(lock.replicas)], mode, lag)

    def slot_migration(self):
        length = ends_after(self.rng.choice([None, self.rng.uniform(SOON, self.lock.ttl)]), "for")
        return self.on_each("migrate_to", [self.rng.choice(self.lock.other_shards)], {"key": "job"} | length)

    def split_brain(self):
        rng, lock, end = self.rng, self.lock, self.draw_end()
        if not lock.fails_over and rng.random() < 0.3:  # The name moves, but the old master stays writable.
            return self.promote(lock.replicas, NAME_MOVES | ends_after(end, "old_master_demoted_after"), 0)

        # The old master keeps some clients, and perhaps a minority of the Sentinels and all replicas but one.
        old_side = [lock.masters[0], *rng.choice([["A"], ["A"], ["A", *self.rivals[1:]], self.rivals[:1]]),
                    *lock.sentinels[:rng.randint(0, max(0, len(lock.sentinels) - 1) // 2)],
                    *rng.sample(lock.replicas, rng.randrange(len(lock.replicas)))]
        new_side = [host for host in [*lock.hosts, *self.clients] if host not in old_side]
        candidates = [replica for replica in lock.replicas if replica in new_side]
        later = 2 * SOON if self.only_waiters else rng.choice([2 * SOON, rng.uniform(0, lock.ttl), lock.ttl])
        return (self.on_each("partition", [[old_side, new_side]], ends_after(end and later + end, "for"))
                + self.promote(candidates, ends_after(end, "old_master_returns_after"), later))


def ends_after(seconds, key):
    """Returns the option that ends a fault, or no option if `seconds` is None."""
    return {} if seconds is None else {key: duration(seconds)}


FAULTS = {
    "no fault": lambda attack: [],
    "long work": lambda attack: [],
    "pause": Attack.pause,
    "network delay": Attack.network_delay,
    "partition": Attack.partition,
    "outage": Attack.outage,
    "server clock": Attack.server_clock,
    "client clock": Attack.client_clock,
    "client crash": Attack.client_crash,
    "cancel": Attack.cancel,
    "dropped reply": Attack.dropped_reply,
    "minority outage": Attack.minority_outage,
    "restart": Attack.restart,
    "power loss": Attack.power_loss,
    "eviction": Attack.eviction,
    "failover": Attack.failover,
    "split brain": Attack.split_brain,
    "slot migration": Attack.slot_migration,
}
