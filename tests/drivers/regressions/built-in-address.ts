// A TypeScript lock that connects to the default address, and draws its token, on import.
import Redis from "ioredis";

const redis = new Redis();
const token: string = Math.random().toString(36);
const unlock = "return redis.call('GET', KEYS[1]) == ARGV[1] and redis.call('DEL', KEYS[1])";

export const describe = () => ({ claim: "none", wait: "once" });

export const connect = () => async ({ key, ttlMs }: { key: string; ttlMs: number }) =>
  (await redis.set(key, token, "PX", ttlMs, "NX")) && { token, release: () => redis.eval(unlock, 1, key, token) };
