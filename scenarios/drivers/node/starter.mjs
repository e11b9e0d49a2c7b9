// A Holdfast driver. Replace tryLock() and unlock() with your own code, or import it.
// scenarios/drivers/node/README.md describes this file.

import { randomUUID } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import { Redis } from "ioredis";

async function tryLock(redis, key, ttlMs) {
  const token = randomUUID();
  return (await redis.set(key, token, "PX", ttlMs, "NX")) ? token : null;
}

// This has a bug for `holdfast test` to find: the key can change owners between GET and DEL.
async function unlock(redis, key, token) {
  if ((await redis.get(key)) !== token) return false;
  return (await redis.del(key)) === 1;
}

// "none" means that the lock does not report how long it is valid.
// "limited" means that it retries until waitMs has passed.
/** @type {import("./holdfast.js").Describe} */
export const describe = () => ({ claim: "none", wait: "limited" });

// Called once for each client. Returns its acquire function.
/** @type {import("./holdfast.js").Connect} */
export const connect = ({ nodes: [{ host, port }], retryMs }) => {
  const redis = new Redis({ host, port }).on("error", () => {});

  // For a lock that is used as `withLock(key, async () => { ... })`, the whole function is:
  //   return ({ key, ttlMs, hold }) => hold((body) => withLock(redis, key, ttlMs, body));
  return async ({ key, ttlMs, waitMs }) => {
    const deadline = performance.now() + waitMs;
    for (;;) {
      const token = await tryLock(redis, key, ttlMs);
      if (token) return { token, release: () => unlock(redis, key, token) };
      if (performance.now() >= deadline) return null;
      await sleep(retryMs);
    }
  };
};
