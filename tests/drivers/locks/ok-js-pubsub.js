// A single-node lock whose waiters sleep until a release is published or the key's TTL ends.
"use strict";

const { randomUUID } = require("node:crypto");
const Redis = require("ioredis");

// Returns 0 on success, and otherwise the time that the holder has left.
const TAKE = `
local owner = redis.call('GET', KEYS[1])
if owner and owner ~= ARGV[1] then return math.max(1, redis.call('PTTL', KEYS[1])) end
redis.call('SET', KEYS[1], ARGV[1], 'PX', ARGV[2])
return 0`;
const RELEASE = `
if redis.call('GET', KEYS[1]) ~= ARGV[1] then return 0 end
redis.call('DEL', KEYS[1])
redis.call('PUBLISH', ARGV[2], 'free')
return 1`;

// Starts listening at once. wait(ms) ends at the first message since then, or after ms.
function listen(subscriber, channel) {
  let ring;
  const rung = new Promise((resolve) => (ring = resolve));
  const onMessage = (name) => name === channel && ring();
  subscriber.on("message", onMessage);
  return {
    stop: () => subscriber.off("message", onMessage),
    async wait(ms) {
      const timer = setTimeout(ring, ms);
      await rung;
      clearTimeout(timer);
    },
  };
}

async function lock(redis, subscriber, key, ttlMs, waitMs, retryMs) {
  const token = randomUUID();
  const channel = `released:${key}`;
  const deadline = performance.now() + waitMs;
  const subscribe = () => subscriber.subscribe(channel).catch(() => {});
  await subscribe();
  for (;;) {
    const bell = listen(subscriber, channel);
    try {
      const left = await redis.eval(TAKE, 1, key, token, ttlMs).catch(() => null);
      if (left === 0) return token;
      if (performance.now() >= deadline) {
        if (left === null) await redis.eval(RELEASE, 1, key, token, channel).catch(() => {});
        return null;
      }
      await bell.wait(Math.min(left ?? retryMs, deadline - performance.now()));
    } finally {
      bell.stop();
    }
  }
}

exports.describe = () => ({ wait: "limited", claim: "none" });

exports.connect = ({ nodes: [{ host, port }], retryMs }) => {
  // ioredis does not catch a timeout of its own SUBSCRIBE after a reconnect, which ends the process.
  // It would also repeat an attempt after a reconnect, even if it has dropped the cleanup.
  const options = { host, port, commandTimeout: 500, autoResubscribe: false, autoResendUnfulfilledCommands: false };
  const open = () => new Redis(options).on("error", () => {});
  const [redis, subscriber] = [open(), open()];
  return async ({ key, ttlMs, waitMs }) => {
    const token = await lock(redis, subscriber, key, ttlMs, waitMs, retryMs);
    return token && { token, release: () => redis.eval(RELEASE, 1, key, token, `released:${key}`) };
  };
};
