// A Holdfast driver. Replace MyLock with your own lock, or import it.
// If that renews itself, set "watchdog": true in the lock file.
// scenarios/drivers/node/README.md describes this file.

import { randomUUID } from "node:crypto";
import * as timers from "node:timers/promises";
import { Redis } from "ioredis";
import type { Connect, Describe } from "./holdfast.js";

class MyLock {
  private token = "";

  constructor(private redis: Redis, private key: string) {}

  async tryLock(ttlMs: number) {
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
export const connect: Connect = ({ nodes: [{ host, port }], retryMs }) => {
  const redis = new Redis({ host, port }).on("error", () => {});
  // One for each caller and key, so that state between acquires is tested.
  const locks: Record<string, MyLock> = {};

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
export const describe: Describe = () => ({ wait: "limited" });
