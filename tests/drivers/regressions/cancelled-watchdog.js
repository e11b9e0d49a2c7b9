// Cancels the Mutex of redis-semaphore with Promise.race(), which does not stop the acquire.
const Redis = require("ioredis");
const { Mutex } = require("redis-semaphore");

exports.describe = () => ({ claim: "until_lost", wait: "limited", watchdog: true, cancel: true });

exports.connect = ({ nodes: [{ host, port }], retryMs }) => {
  const redis = new Redis({ host, port });
  return async ({ key, ttlMs, waitMs, signal }) => {
    const mutex = new Mutex(redis, key, { lockTimeout: ttlMs, retryInterval: retryMs, acquireTimeout: waitMs });
    const aborted = new Promise((resolve) => signal.addEventListener("abort", () => resolve(false)));
    if (!(await Promise.race([mutex.tryAcquire(), aborted]))) return null;
    return { token: mutex.identifier, release: () => mutex.release() };
  };
};
