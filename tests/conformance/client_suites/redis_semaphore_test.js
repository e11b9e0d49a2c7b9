// redis-semaphore 4 and 5 (mutex, semaphore, multi-semaphore, Redlock mutex) against the simulated Redis.
'use strict';

const assert = require('assert');

const Redis = require('ioredis');

for (const name of ['redis-semaphore-4', 'redis-semaphore']) {
  const { Mutex, Semaphore, MultiSemaphore, RedlockMutex, RedlockSemaphore } = require(name);
  describe(name, () => {
    let redis;
    before(() => { redis = new Redis({ keyPrefix: `${name}:` }); });
    after(() => redis.disconnect());
    const timeouts = { lockTimeout: 10000, acquireTimeout: 50, retryInterval: 10 };
    const wait = (ms) => new Promise((resolve) => setTimeout(resolve, ms));

    it('grants a mutex exclusively', async () => {
      const first = new Mutex(redis, 'jobs', timeouts);
      const second = new Mutex(redis, 'jobs', timeouts);
      await first.acquire();
      await assert.rejects(second.acquire(), /timeout/);
      await first.release();
      await second.acquire();
      await second.release();
      assert.strictEqual(await redis.exists('mutex:jobs'), 0);
    });
    it('refreshes the mutex', async () => {
      const often = { ...timeouts, lockTimeout: 300, refreshInterval: 20 };
      const mutex = new Mutex(redis, 'kept', often);
      await mutex.acquire();
      await redis.pexpire('mutex:kept', 100);
      while (await redis.pttl('mutex:kept') < 150) await wait(5);
      await mutex.release();
    });
    it('reports the loss of an overwritten mutex', async () => {
      let notify;
      const lost = new Promise((resolve) => { notify = resolve; });
      const watched = { ...timeouts, refreshInterval: 20, onLockLost: notify };
      const mutex = new Mutex(redis, 'overwritten', watched);
      await mutex.acquire();
      await redis.set('mutex:overwritten', 'theirs');
      assert.match((await lost).message, /mutex/i);
    });
    it('enforces the limit of a semaphore', async () => {
      const all = [1, 2, 3].map(() => new Semaphore(redis, 'pool', 2, timeouts));
      await all[0].acquire();
      await all[1].acquire();
      await assert.rejects(all[2].acquire(), /timeout/);
      await all[0].release();
      await all[2].acquire();
      await all[1].release();
      await all[2].release();
      assert.strictEqual(await redis.zcard('semaphore:pool'), 0);
    });
    it('acquires several permits at once', async () => {
      const many = new MultiSemaphore(redis, 'seats', 3, 2, timeouts);
      const more = new MultiSemaphore(redis, 'seats', 3, 2, timeouts);
      await many.acquire();
      await assert.rejects(more.acquire(), /timeout/);
      await many.release();
    });
    it('has a mutex and a semaphore on several nodes', async () => {
      const nodes = [0, 1, 2].map((db) => new Redis({ db, keyPrefix: `${name}:` }));
      const first = new RedlockMutex(nodes, 'jobs', timeouts);
      const second = new RedlockMutex(nodes, 'jobs', timeouts);
      await first.acquire();
      await assert.rejects(second.acquire(), /timeout/);
      await first.release();
      const pool = new RedlockSemaphore(nodes, 'pool', 1, timeouts);
      await pool.acquire();
      await pool.release();
      nodes.forEach((node) => node.disconnect());
    });
  });
}
