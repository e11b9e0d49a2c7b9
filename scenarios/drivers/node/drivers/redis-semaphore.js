// The single-node Mutex of redis-semaphore on ioredis.
"use strict";

const { Mutex } = require("redis-semaphore");
const { semaphoreDriver } = require("../adapters/redis_semaphore");

module.exports = semaphoreDriver({
  multipleNodes: false,
  createMutex: ([client], key, options) => new Mutex(client, key, options),
});
