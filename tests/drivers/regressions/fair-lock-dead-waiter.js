// The first-come, first-served mode of simple-redis-mutex.
const Redis = require("ioredis");
const { lock } = require("simple-redis-mutex");

exports.describe = () => ({ claim: "none", key: "@simple-redis-mutex:lock-$key" });

exports.connect = ({ nodes: [{ host, port }], retryMs }) => {
  const redis = new Redis({ host, port });
  return async ({ key, ttlMs, waitMs }) => {
    const options = { fifo: true, retryTimeMillis: retryMs, timeoutMillis: ttlMs, failAfterMillis: waitMs };
    return { release: await lock(redis, key, options) };
  };
};
