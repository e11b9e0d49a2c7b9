// Drives node-redlock 5 and its forks. With a watchdog, the lock is held inside using().
"use strict";

const ioredis = require("./ioredis");

const OPTIONS = { driftFactor: "number", retryCount: "number", retryJitter: "number" };

/** Returns the constructor's settings. The jitter is half the delay, as in the defaults. */
function settingsOf({ retryMs, options }) {
  return { retryDelay: retryMs, retryJitter: retryMs / 2, ...options };
}

/** Converts a wait time to retries, because these libraries have no time limit. */
function retryCount({ retryMs, options }, waitMs) {
  return options.retryCount ?? Math.ceil(waitMs / Math.max(retryMs, 1));
}

/** Wraps a Lock of version 4 or 5. */
function withDeadline(redlock, lock) {
  return {
    token: lock.value,
    expiresAt: () => lock.expiration,
    extend: async (ttlMs) => (lock = await redlock.extend(lock, ttlMs)),
    release: () => redlock.release(lock),
  };
}

/** Enters using(), and stays in its routine until the release. */
function enterUsing(redlock, { keys, ttlMs, onLost }, settings) {
  return new Promise((entered, failed) => {
    const routine = (signal) =>
      new Promise((leave) => {
        signal.addEventListener("abort", onLost);
        const release = () => {
          leave();
          return finished;
        };
        entered({ token: redlock.tokens.get(keys), held: () => !signal.aborted, release });
      });
    const finished = redlock.using(keys, ttlMs, settings, routine);
    finished.catch(failed);
  });
}

function redlockDriver(library, Redlock) {
  // using() does not reveal the token, which Holdfast needs to check the keys.
  class ObservedRedlock extends Redlock {
    tokens = new WeakMap(); // By the call's array of keys, because callers share the instance.

    async acquire(keys, ...args) {
      const lock = await super.acquire(keys, ...args);
      this.tokens.set(keys, lock.value);
      return lock;
    }
  }

  function describe({ watchdog, ttlMs, options }) {
    const minTtlMs = (options.automaticExtensionThreshold ?? 500) + 100;
    return {
      ...ioredis.describe(library, {
        ...OPTIONS,
        ...(watchdog && { automaticExtensionThreshold: "number" }),
      }),
      claim: watchdog ? "until_lost" : "deadline",
      wait: options.retryCount === undefined ? "limited" : "once",
      key: "$key",
      extend: !watchdog,
      multipleNodes: true,
      acquireAll: true,
      watchdog: true,
      unsupported:
        watchdog &&
        ttlMs < minTtlMs &&
        `using() needs a ttl of at least ${minTtlMs}ms, not ${ttlMs}ms`,
    };
  }

  function connect(config) {
    const redlock = new ObservedRedlock(ioredis.connect(config), settingsOf(config));
    return async (request) => {
      const settings = { retryCount: retryCount(config, request.waitMs) };
      if (config.watchdog) return enterUsing(redlock, request, settings);
      return withDeadline(redlock, await redlock.acquire(request.keys, request.ttlMs, settings));
    };
  }

  return { describe, connect };
}

module.exports = { OPTIONS, redlockDriver, retryCount, settingsOf, withDeadline };
