import { randomUUID } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import { Redis } from "ioredis";

const RETRY_MS = 200;
const RELEASE = "if redis.call('GET', KEYS[1]) == ARGV[1] then return redis.call('DEL', KEYS[1]) end return 0";

export interface LockOptions {
  url: string;
  ttlMs: number;
  waitMs: number;
}

export class LockBusyError extends Error {}

/** Locks that all instances of the shop share. */
export class RedisLock {
  private readonly redis: Redis;

  constructor(private readonly options: LockOptions) {
    this.redis = new Redis(options.url, { commandTimeout: 2_000 });
    this.redis.on("error", (error) => console.warn(`redis: ${error.message}`));
  }

  /** Runs the job under the lock. Throws LockBusyError if the lock stays taken. */
  async withLock<T>(name: string, job: () => Promise<T>): Promise<T> {
    const key = `lock:${name}`;
    const token = randomUUID();
    const deadline = performance.now() + this.options.waitMs;
    while (!(await this.redis.set(key, token, "PX", this.options.ttlMs, "NX"))) {
      if (performance.now() >= deadline) throw new LockBusyError(name);
      await sleep(RETRY_MS);
    }

    try {
      return await job();
    } finally {
      await this.release(key, token).catch(() => console.warn(`could not release the lock ${name}`));
    }
  }

  private async release(key: string, token: string) {
    await this.redis.eval(RELEASE, 1, key, token);
  }
}
