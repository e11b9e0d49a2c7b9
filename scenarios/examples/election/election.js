// A correct leader election on one Redis server, and its driver.
//
//   holdfast test scenarios/examples/election/node.json
"use strict";

const { randomUUID } = require("node:crypto");
const timers = require("node:timers/promises");
const Redis = require("ioredis");

// The key may already be ours, if the reply to an earlier attempt was lost.
const TAKE = `local owner = redis.call('GET', KEYS[1])
return (not owner or owner == ARGV[1]) and redis.call('SET', KEYS[1], ARGV[1], 'PX', ARGV[2])`;
// A leader must not create the key again: another one may have led in between.
const RENEW =
  "return redis.call('GET', KEYS[1]) == ARGV[1] and redis.call('PEXPIRE', KEYS[1], ARGV[2])";
const RESIGN = "return redis.call('GET', KEYS[1]) == ARGV[1] and redis.call('DEL', KEYS[1])";

// These are shares of the TTL. A leader that is cut off steps down after at most their sum. That
// is 0.9 TTLs, so its key still exists.
const TRUSTED = 0.6;
const INTERVAL = 0.2;
const TIMEOUT = 0.1;

/** Campaigns until stop(), and reports each gain and loss of the leadership. */
class Candidate {
  token = randomUUID();
  isLeader = false;
  stopped = new AbortController();

  constructor(redis, key, ttlMs, onGain, onLoss) {
    Object.assign(this, { redis, key, ttlMs, onGain, onLoss });
    this.finished = this.campaign();
  }

  async campaign() {
    const { signal } = this.stopped;
    let confirmed = -Infinity; // When the last successful request was sent.
    while (!signal.aborted) {
      const sent = performance.now();
      try {
        const isOwner = await this.runScript(this.isLeader ? RENEW : TAKE);
        confirmed = isOwner ? sent : -Infinity;
      } catch {
        // The outcome is unknown, so the last confirmation still counts.
      }
      this.report(performance.now() - confirmed < TRUSTED * this.ttlMs);
      await timers.setTimeout(INTERVAL * this.ttlMs, null, { signal }).catch(() => {});
    }
  }

  /** Ends the campaign and resigns. If that throws, the key expires within a TTL. */
  async stop() {
    this.stopped.abort();
    await this.finished; // An attempt in progress could otherwise report a gain after RESIGN.
    this.report(false);
    await this.runScript(RESIGN);
  }

  report(isLeader) {
    if (isLeader === this.isLeader) return;
    this.isLeader = isLeader;
    (isLeader ? this.onGain : this.onLoss)();
  }

  runScript(script) {
    return this.redis.eval(script, 1, this.key, this.token, this.ttlMs);
  }
}

exports.describe = () => ({ election: true });

// Called once for each process. Returns the function that starts a candidate.
exports.connect = ({ nodes: [{ host, port }], ttlMs }) => {
  const redis = new Redis({ host, port, commandTimeout: TIMEOUT * ttlMs }).on("error", () => {});

  return ({ key, onGain, onLoss }) => {
    const candidate = new Candidate(redis, key, ttlMs, onGain, onLoss);
    return () => candidate.stop();
  };
};
