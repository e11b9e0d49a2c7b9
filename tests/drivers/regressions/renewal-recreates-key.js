// The Mutex of redis-semaphore with its automatic refresh. The option `fixed` selects 5.3.1 instead of 5.3.0.
const Redis = require("ioredis");

exports.describe = () => ({ claim: "until_lost", key: "mutex:$key", watchdog: true, options: { fixed: "boolean" } });

exports.connect = ({ nodes: [{ host, port }], retryMs, options }) => {
  const { Mutex } = require(options.fixed ? "redis-semaphore-5.3.1" : "redis-semaphore-5.3.0");
  const redis = new Redis({ host, port }).on("error", () => {});
  return async ({ key, ttlMs, waitMs, onLost }) => {
    const limit = waitMs > 0 ? { acquireTimeout: waitMs } : { acquireAttemptsLimit: 1 };
    const mutex = new Mutex(redis, key, { lockTimeout: ttlMs, retryInterval: retryMs, onLockLost: onLost, ...limit });
    if (!(await mutex.tryAcquire())) return null;
    return { token: mutex.identifier, held: () => mutex.isAcquired, release: () => mutex.release() };
  };
};
