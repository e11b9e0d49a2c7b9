// A correct semaphore with two permits. It tries once, and names its key.
const Redis = require("ioredis");
const { Semaphore } = require("redis-semaphore-5.3.1");

exports.describe = () => ({ claim: "none", key: "semaphore:$key", permits: 2 });

exports.connect = ({ nodes: [{ host, port }] }) => {
  const redis = new Redis({ host, port });
  return async ({ key, ttlMs }) => {
    const semaphore = new Semaphore(redis, key, 2, { lockTimeout: ttlMs, acquireAttemptsLimit: 1 });
    if (!(await semaphore.tryAcquire())) return null;
    return { token: semaphore.identifier, release: () => semaphore.release() };
  };
};
