// A single-node lock whose acquire can be repeated safely: it recognises its own token.
"use strict";

const { randomUUID } = require("node:crypto");
const { setTimeout: sleep } = require("node:timers/promises");
const Redis = require("ioredis");

const TAKE = `
local owner = redis.call('GET', KEYS[1])
if owner and owner ~= ARGV[1] then return 0 end
redis.call('SET', KEYS[1], ARGV[1], 'PX', ARGV[2])
return 1`;
const RELEASE = "if redis.call('GET', KEYS[1]) == ARGV[1] then return redis.call('DEL', KEYS[1]) end return 0";

async function lock(redis, key, ttlMs, waitMs, retryMs) {
  const token = randomUUID();
  const deadline = performance.now() + waitMs;
  for (;;) {
    let unknown = false;
    try {
      if (await redis.eval(TAKE, 1, key, token, ttlMs)) return token;
    } catch {
      unknown = true;
    }
    if (performance.now() >= deadline) {
      if (unknown) await redis.eval(RELEASE, 1, key, token).catch(() => {});
      return null;
    }
    await sleep(retryMs);
  }
}

exports.describe = () => ({ wait: "limited", claim: "none" });

exports.connect = ({ nodes: [{ host, port }], retryMs }) => {
  // ioredis would otherwise repeat an attempt after a reconnect, even if it has dropped the cleanup.
  const options = { host, port, commandTimeout: 500, autoResendUnfulfilledCommands: false };
  const redis = new Redis(options).on("error", () => {});
  return async ({ key, ttlMs, waitMs }) => {
    const token = await lock(redis, key, ttlMs, waitMs, retryMs);
    return token && { token, release: () => redis.eval(RELEASE, 1, key, token) };
  };
};
