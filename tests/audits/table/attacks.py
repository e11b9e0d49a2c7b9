"""Draws attacks: scenarios with the fault of one row, at a random moment and with random callers.

Client A meets the fault, and the other clients are its rivals. All times are in seconds.
"""

import math

from lock_files import duration

SOON = 0.01  # Longer than an acquire without a fault, which takes a few round trips of 0.4 ms.


class Attack:
    def __init__(self, rng, lock, row, size, unused=None):
        """Draws an attack. With `unused`, all callers are waiters, and they outlast that much unused time."""
        self.rng, self.lock, self.row, self.size = rng, lock, row, size
        self.only_waiters = unused is not None
        self.work = size if row == "long work" else lock.work
        self.start = rng.uniform(0.1, 1.1)  # Covers all phases of the servers' timers, such as fsync each second.
        self.rivals = [f"B{i + 1}" for i in range(lock.permits + rng.choice([0, 0, 1]))]

        # TCP can double a fault. A failover takes up to 10 s. Holdfast calls a lock stuck after 2.5 TTLs.
        self.patience = 2 * self.work + 2 * size + 1.5 * lock.ttl + (10 if lock.fails_over else 0)
        if self.only_waiters:
            self.patience += 3 * self.work + 2 * lock.ttl + 2 * unused

        self.first_job = self.work if rng.random() < 0.85 else self.draw_work()
        self.failpoint, self.offset = self.draw_moment()
        self.clients = {"A": self.draw_victim()} | {name: self.draw_rival() for name in self.rivals}
        self.faults = FAULTS[row](self)

    def scenario(self, lock_file):
        resource = {"fencing": self.lock.resource.get("fencing", False)}
        if self.lock.permits == 1:
            resource["checked_by"] = ["lost-update"]
        return {"lock_file": str(lock_file), "guarded": {"data": resource}, "clients": self.clients,
                "faults": self.faults, "until": duration(self.start + self.patience + self.work), "seeds": 1}

    # The callers

    def draw_work(self):
        return self.rng.choice([self.work, self.work, self.rng.uniform(0, self.work), min(self.work, 0.001)])

    def job(self, call, work):
        check = [] if self.lock.is_built_in else [{"check_held": "job"}]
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
        if self.row in ("network delay", "outage"):
            moments += (2 if lock.watchdog else 12) * [before_acquire]
        if self.row == "pause":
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

    def on_each(self, kind, targets, options=None):
        return [{kind: target} | (options or {}) | self.when() for target in targets]

    def on_links(self, kind, masters, options):
        return self.on_each(kind, [["A", master] for master in masters], options)

    def reject_writes(self, masters, options):
        error = {"text": "MISCONF Errors writing to the AOF file", "writes_only": True}
        return self.on_each("error", masters, error | options)

    def promote(self, replicas, later):
        return [] if self.lock.fails_over else [{"promote": self.rng.choice(replicas)} | self.when(later)]

    def pause(self):
        return self.on_each("pause", ["A"], {"for": duration(self.size)})

    def network_delay(self):
        replies = {"by": duration(self.size), "direction": "to_client"}
        options = self.rng.choice([replies, replies, replies | {"direction": "to_server"},
                                   {"by": duration(self.size / 2)}])
        if self.only_waiters or self.rng.random() < 0.3:
            options["for"] = duration(self.rng.uniform(SOON, self.work + self.lock.ttl))
        return self.on_links("delay", self.lock.masters, options)

    def outage(self):
        count = len(self.lock.masters)
        masters = self.rng.sample(self.lock.masters, self.rng.choice([count, count // 2 + 1]))
        options = {"for": duration(self.size)}
        mode = self.rng.choice(["hold", "hold", "hold", "hold", "buffer", "refuse", "stall", "error"])
        if mode == "error":
            return self.reject_writes(masters, options | {"client": "A"})
        if mode in ("hold", "buffer"):
            options |= self.rng.choice([{}, {"direction": "to_server"}] + 3 * [{"direction": "to_client"}])
        return self.on_links("partition", masters, options | {"mode": mode})

    def server_clock(self):
        how = self.rng.choice(["step"] * 5 + ["slew"])
        return self.on_each("clock", self.lock.masters, {how: "+" + duration(self.size)})

    def client_clock(self):
        size = duration(self.size)
        freeze = {"freeze": True, "for": size}
        return self.on_each("clock", ["A"], self.rng.choice([freeze] * 3 + [{"step": sign + size} for sign in "+-"]))

    def client_crash(self):
        others = self.rng.choice([self.lock.permits - 1, self.rng.randrange(self.lock.permits)])
        return self.on_each("crash", ["A", *self.rivals[:others]])

    def cancel(self):
        return self.on_each("cancel", [self.rng.choice(["A", "A", "B1"])])

    def dropped_reply(self):
        return self.on_links("drop_reply", self.lock.masters, {"reset": True})

    def minority_outage(self):
        minority = self.rng.sample(self.lock.masters, (len(self.lock.masters) - 1) // 2)
        kind = self.rng.choice(["crash", "pause", "error"])
        return self.reject_writes(minority, {}) if kind == "error" else self.on_each(kind, minority)

    def restart(self):
        return self.on_each("restart", self.lock.masters)

    def power_loss(self):
        return self.on_each("crash", self.lock.masters, {"power_loss": True, "restart_after": "1us"})

    def eviction(self):
        if self.rng.random() < 0.5:
            return self.on_each("flush", self.lock.masters)
        keys = ["job", "job:fence{job}"] if self.lock.has_tokens else ["job"]
        return self.on_each("evict", self.lock.masters, {"key": self.rng.choice(keys)})

    def failover(self):
        master, replicas = self.lock.masters[0], self.lock.replicas
        lag = self.rng.choice([2 * SOON, self.rng.uniform(0, 1), 1])
        cuts = self.on_each("partition", [[master, replica] for replica in replicas])
        return [*cuts, {"crash": master} | self.when(lag), *self.promote(replicas, lag)]

    def split_brain(self, stale_replicas=0):
        clients = self.rng.choice([["A"], ["A"], ["A", *self.rivals[1:]], self.rivals[:1]])
        old_side = [self.lock.masters[0], *self.rng.sample(self.lock.replicas, stale_replicas), *clients]
        new_side = [host for host in [*self.lock.hosts, *self.clients] if host not in old_side]
        candidates = [replica for replica in self.lock.replicas if replica in new_side]
        later = self.rng.choice([2 * SOON, self.rng.uniform(0, self.lock.ttl), self.lock.ttl])
        return self.on_each("partition", [[old_side, new_side]]) + self.promote(candidates, later)

    def name_moves(self):
        old_master = self.rng.choice(["dead", "demoted", "writable"])
        options = {"name_moves_after": "100ms"}
        if old_master == "demoted":
            options["old_master_demoted_after"] = "0s"
        faults = self.on_each("crash", self.lock.masters[:1]) if old_master == "dead" else []
        faults += self.on_each("promote", [self.rng.choice(self.lock.replicas)], options)

        # Only a process that starts late is sure to connect to the new master. B1 crashes before its first call.
        if old_master == "writable" or self.rng.random() < 0.3:
            moved = self.offset + (self.start if self.failpoint else 0) + 0.1
            self.clients["B1"][0] = {"sleep": duration(SOON)}
            faults.append({"crash": "B1", "at": duration(SOON / 2), "restart_after": duration(moved)})
        return faults


FAULTS = {
    "no fault": lambda attack: [],
    "long work": lambda attack: [],
    "pause": Attack.pause,
    "network delay": Attack.network_delay,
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
    "stale replica": lambda attack: attack.split_brain(stale_replicas=1),
    "name moves": Attack.name_moves,
}
