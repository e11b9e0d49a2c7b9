// Like redis-semaphore without onLockLost, the watchdog throws when it finds its key gone.
const { randomUUID } = require("node:crypto");
const Redis = require("ioredis");

const IF_OWNER = "if redis.call('get', KEYS[1]) ~= ARGV[1] then return 0 end return redis.call";

exports.describe = () => ({ claim: "none", wait: "once", watchdog: true });

exports.connect = ({ nodes: [{ host, port }] }) => {
  const client = new Redis({ host, port });
  return async ({ key, ttlMs }) => {
    const token = randomUUID();
    if (!(await client.set(key, token, "PX", ttlMs, "NX"))) return null;
    const watchdog = setInterval(async () => {
      const renewed = await client.eval(`${IF_OWNER}('pexpire', KEYS[1], ARGV[2])`, 1, key, token, ttlMs);
      if (!renewed) throw new Error("lost lock");
    }, ttlMs / 3);
    const release = () => {
      clearInterval(watchdog);
      return client.eval(`${IF_OWNER}('del', KEYS[1])`, 1, key, token);
    };
    return { token, release };
  };
};
