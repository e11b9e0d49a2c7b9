// Calls the project's lock without Nest.
import { RedisLock } from "./src/locks/redis-lock";

const lock = new RedisLock({ url: process.env.REDIS_URL!, ttlMs: 10_000, waitMs: 10_000 });

export async function hold(key: string, job: () => Promise<void>) {
  await lock.withLock(key, job);
}
