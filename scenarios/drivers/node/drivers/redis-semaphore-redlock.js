// The RedlockMutex of redis-semaphore on ioredis.
"use strict";

const { RedlockMutex } = require("redis-semaphore");
const { semaphoreDriver } = require("../adapters/redis_semaphore");

module.exports = semaphoreDriver({
  multipleNodes: true,
  createMutex: (clients, key, options) => new RedlockMutex(clients, key, options),
});
