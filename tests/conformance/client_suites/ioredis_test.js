// Tests ioredis 4 and 5 against the simulated Redis, including reconnects.
'use strict';

const assert = require('assert');

for (const name of ['ioredis', 'ioredis-5']) {
  const Redis = require(name);
  describe(name, () => {
    let redis;
    const opened = [];
    const connect = (options) => {
      const client = new Redis({ port: 6379, ...options });
      client.on('error', () => {});  // ioredis reconnects after a reset.
      opened.push(client);
      return client;
    };
    before(async () => {
      redis = connect({ connectionName: 'suite' });
      await redis.flushall();
    });
    after(() => opened.forEach((client) => client.disconnect()));

    it('acquires a lock exclusively', async () => {
      assert.strictEqual(await redis.set('jobs/1', 'mine', 'PX', 10000, 'NX'), 'OK');
      assert.strictEqual(await connect().set('jobs/1', 'theirs', 'PX', 10000, 'NX'), null);
    });
    it('releases the lock with a script', async () => {
      redis.defineCommand('release', {
        numberOfKeys: 1,
        lua: "if redis.call('get', KEYS[1]) ~= ARGV[1] then return 0 end " +
          "return redis.call('del', KEYS[1])",
      });
      assert.strictEqual(await redis.release('jobs/1', 'theirs'), 0);
      assert.strictEqual(await redis.release('jobs/1', 'mine'), 1);
    });
    it('sends pipelines and transactions', async () => {
      const sent = await redis.pipeline().set('a', 1).incr('a').lpush('a', 'x').exec();
      assert.deepStrictEqual(sent.slice(0, 2), [[null, 'OK'], [null, 2]]);
      assert.match(sent[2][0].message, /^WRONGTYPE/);
      const done = await redis.multi().get('a').del('a').exec();
      assert.deepStrictEqual(done, [[null, '2'], [null, 1]]);
    });
    it('supports auto-pipelining', async () => {
      const quick = connect({ enableAutoPipelining: true });
      const answers = await Promise.all([...Array(500).keys()].map((i) => quick.incrby('sum', i)));
      assert.strictEqual(answers[499], 124750);
    });
    it('resubscribes after a reset', async () => {
      const subscriber = connect();
      await subscriber.subscribe('news');
      const received = (what) => new Promise((resolve) => {
        subscriber.on('message', (channel, text) => text === what && resolve(channel));
      });
      const first = received('first');
      assert.strictEqual(await redis.publish('news', 'first'), 1);
      assert.strictEqual(await first, 'news');
      const again = new Promise((resolve) => subscriber.once('ready', resolve));
      await redis.call('client', 'kill', 'type', 'pubsub');
      await again;
      const second = received('second');
      while (await redis.publish('news', 'second') === 0);
      assert.strictEqual(await second, 'news');
    });
    it('scans, and reads sorted sets and hashes', async () => {
      await redis.flushall();
      await redis.mset(Object.fromEntries([...Array(100).keys()].map((i) => [`k${i}`, i])));
      let found = 0;
      for await (const keys of redis.scanStream({ match: 'k*', count: 10 })) found += keys.length;
      assert.strictEqual(found, 100);
      await redis.zadd('z', 1, 'a', 2.5, 'b');
      assert.deepStrictEqual(await redis.zrange('z', 0, -1, 'WITHSCORES'), ['a', '1', 'b', '2.5']);
      await redis.hset('h', { a: 1, b: 2 });
      assert.deepStrictEqual(await redis.hgetall('h'), { a: '1', b: '2' });
    });
    it('blocks until an element comes', async () => {
      const answer = connect().blpop('queue', 10);
      await redis.rpush('queue', 'x');
      assert.deepStrictEqual(await answer, ['queue', 'x']);
    });
  });
}
