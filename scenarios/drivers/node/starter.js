// A Holdfast driver. Replace MyLock with your own lock, or import it.
// If that renews itself, set "watchdog": true in the lock file.
// scenarios/drivers/node/README.md describes this file.
"use strict";

const { randomUUID } = require("node:crypto");
const timers = require("node:timers/promises");
const Redis = require("ioredis");

class MyLock {
  constructor(redis, key) {
    this.redis = redis;
    this.key = key;
  }

  async tryLock(ttlMs) {
    this.token = randomUUID();
    return (await this.redis.set(this.key, this.token, "PX", ttlMs, "NX")) !== null;
  }

  // This has a bug for `holdfast test` to find: the key can change owners between GET and DEL.
  async unlock() {
    if ((await this.redis.get(this.key)) !== this.token) return false;
    return (await this.redis.del(this.key)) === 1;
  }
}

// Called once for each process. Returns its acquire function.
/** @type {import("./holdfast.js").Connect} */
exports.connect = ({ nodes: [{ host, port }], retryMs }) => {
  const redis = new Redis({ host, port }).on("error", () => {});
  // One for each caller and key, so that state between acquires is tested.
  const locks = {};

  // For a lock that is used as `withLock(key, async () => { ... })`, the whole function is:
  //   return ({ key, ttlMs, hold }) => hold((body) => withLock(redis, key, ttlMs, body));
  return async ({ caller, key, ttlMs, waitMs }) => {
    const lock = (locks[`${caller} ${key}`] ??= new MyLock(redis, key));
    const deadline = performance.now() + waitMs;
    while (!(await lock.tryLock(ttlMs))) {
      if (performance.now() >= deadline) return null;
      await timers.setTimeout(retryMs);
    }
    return { release: () => lock.unlock() };
  };
};

// "limited" means that acquire retries until its wait has passed. Write "once" if it makes a
// fixed number of attempts, or "unlimited" if it blocks until it has the lock.
/** @type {import("./holdfast.js").Describe} */
exports.describe = () => ({ wait: "limited" });
