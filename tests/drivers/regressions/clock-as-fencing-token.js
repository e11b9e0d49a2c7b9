// A lock with two mistakes: its fencing token is the time in seconds, and it waits without limit
// although it declares otherwise.
"use strict";

const { randomUUID } = require("node:crypto");
const { setTimeout: sleep } = require("node:timers/promises");
const Redis = require("ioredis");

const RELEASE = "if redis.call('GET', KEYS[1]) == ARGV[1] then return redis.call('DEL', KEYS[1]) end return 0";

exports.describe = () => ({ claim: "none", wait: "limited" });

exports.connect = ({ nodes: [{ host, port }] }) => {
  const redis = new Redis({ host, port });
  return async ({ key, ttlMs, waitMs }) => {
    const token = randomUUID();
    while (!(await redis.set(key, token, "PX", ttlMs, "NX"))) await sleep(waitMs > 0 ? 100 : 2500);
    const fencingToken = Math.floor(Date.now() / 1000);
    return { token, fencingToken, release: () => redis.eval(RELEASE, 1, key, token) };
  };
};
