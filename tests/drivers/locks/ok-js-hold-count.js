// A re-entrant lock: a hash from the owner to its hold count. The client sends the new count, so a
// repeated command changes nothing.
"use strict";

const { randomUUID } = require("node:crypto");
const { setTimeout: sleep } = require("node:timers/promises");
const Redis = require("ioredis");

const ENTER = `
if redis.call('EXISTS', KEYS[1]) == 1 and redis.call('HEXISTS', KEYS[1], ARGV[1]) == 0 then return 0 end
redis.call('HSET', KEYS[1], ARGV[1], ARGV[3])
redis.call('PEXPIRE', KEYS[1], ARGV[2])
return 1`;
const LEAVE = `
if redis.call('HEXISTS', KEYS[1], ARGV[1]) == 0 then return 0 end
redis.call('HSET', KEYS[1], ARGV[1], ARGV[2])
if tonumber(ARGV[2]) == 0 then redis.call('DEL', KEYS[1]) end
return 1`;

class ReentrantLock {
  constructor(redis, key, ttlMs) {
    Object.assign(this, { redis, key, ttlMs, owner: randomUUID(), holds: 0 });
  }

  async enter(waitMs, retryMs) {
    const deadline = performance.now() + waitMs;
    for (;;) {
      const reply = await this.redis.eval(ENTER, 1, this.key, this.owner, this.ttlMs, this.holds + 1).catch(() => null);
      if (reply === 1) return ++this.holds;
      if (performance.now() >= deadline) {
        if (reply === null) await this.redis.eval(LEAVE, 1, this.key, this.owner, this.holds).catch(() => {});
        return 0;
      }
      await sleep(retryMs);
    }
  }

  leave() {
    return this.redis.eval(LEAVE, 1, this.key, this.owner, --this.holds);
  }
}

exports.describe = () => ({ wait: "limited", claim: "none" });

exports.connect = ({ nodes: [{ host, port }], retryMs }) => {
  // ioredis would otherwise repeat an attempt after a reconnect, even if it has dropped the cleanup.
  const options = { host, port, commandTimeout: 500, autoResendUnfulfilledCommands: false };
  const redis = new Redis(options).on("error", () => {});
  return async ({ key, ttlMs, waitMs }) => {
    const lock = new ReentrantLock(redis, key, ttlMs);
    return (await lock.enter(waitMs, retryMs)) ? { token: lock.owner, release: () => lock.leave() } : null;
  };
};
