// A single-node lock with a renewal timer. Its key is the SHA-1 of the resource's name.
"use strict";

const { createHash, randomUUID } = require("node:crypto");
const { setTimeout: sleep } = require("node:timers/promises");
const Redis = require("ioredis");

const RELEASE = "if redis.call('GET', KEYS[1]) == ARGV[1] then return redis.call('DEL', KEYS[1]) end return 0";
const RENEW =
  "if redis.call('GET', KEYS[1]) == ARGV[1] then return redis.call('PEXPIRE', KEYS[1], ARGV[2]) end return 0";

function keepAlive(redis, key, token, ttlMs, sent, { onLost, onRenewed }) {
  let validUntil = sent + ttlMs * 0.99;
  let active = true;
  let expiry;
  const stop = () => {
    active = false;
    clearInterval(renewal);
    clearTimeout(expiry);
  };
  const lose = () => {
    if (!active) return;
    stop();
    onLost();
  };
  const arm = () => {
    clearTimeout(expiry);
    expiry = setTimeout(lose, validUntil - performance.now());
  };
  const renewal = setInterval(async () => {
    const started = performance.now();
    if (started >= validUntil) return lose();
    let renewed;
    try {
      renewed = await redis.eval(RENEW, 1, key, token, ttlMs);
    } catch {
      return;
    }
    if (!renewed || performance.now() >= validUntil) return lose();
    if (!active) return;
    validUntil = started + ttlMs * 0.99;
    arm();
    onRenewed();
  }, ttlMs / 3);
  arm();
  return {
    token,
    expiresAt: () => Date.now() + validUntil - performance.now(),
    held: () => active && performance.now() < validUntil,
    async release() {
      stop();
      const released = await redis.eval(RELEASE, 1, key, token);
      return released;
    },
  };
}

async function lock(redis, name, ttlMs, waitMs, retryMs, callbacks) {
  const key = `lock:${createHash("sha1").update(name).digest("hex")}`;
  const deadline = performance.now() + waitMs;
  for (;;) {
    const token = randomUUID();
    const sent = performance.now();
    const reply = await redis.set(key, token, "PX", ttlMs, "NX").catch(() => "unknown");
    if (reply === "OK" && performance.now() - sent < ttlMs / 3) {
      return keepAlive(redis, key, token, ttlMs, sent, callbacks);
    }
    if (reply !== null) await redis.eval(RELEASE, 1, key, token).catch(() => {});
    if (performance.now() >= deadline) return null;
    await sleep(retryMs);
  }
}

exports.describe = () => ({ wait: "limited", claim: "deadline", watchdog: true });

exports.connect = ({ nodes: [{ host, port }], retryMs }) => {
  const redis = new Redis({ host, port, commandTimeout: 500, autoResendUnfulfilledCommands: false });
  redis.on("error", () => {});
  return ({ key, ttlMs, waitMs, onLost, onRenewed }) =>
    lock(redis, key, ttlMs, waitMs, retryMs, { onLost, onRenewed });
};
