// A lock on node-redis. The fingerprint test uses it to cover a second Redis client.
"use strict";

const { randomUUID } = require("node:crypto");
const { setTimeout: sleep } = require("node:timers/promises");
const { createClient } = require("redis");

exports.describe = () => ({ claim: "none", key: "$key", packages: ["redis"] });

exports.connect = async ({ nodes: [{ host, port }], retryMs }) => {
  const redis = createClient({ socket: { host, port }, RESP: 2 }).on("error", () => {});
  await redis.connect();
  return async ({ key, ttlMs, waitMs }) => {
    const token = randomUUID();
    const deadline = performance.now() + waitMs;
    while (!(await redis.set(key, token, { NX: true, PX: ttlMs }))) {
      if (performance.now() >= deadline) return null;
      await sleep(retryMs);
    }
    return { token, release: () => redis.del(key) };
  };
};
