// The single-node Semaphore of redis-semaphore on ioredis, with the scenario's permits.
"use strict";

const { Semaphore } = require("redis-semaphore");
const { semaphoreDriver } = require("../adapters/redis_semaphore");

module.exports = semaphoreDriver({
  multipleNodes: false,
  counting: true,
  createMutex: ([client], key, options, permits) => new Semaphore(client, key, permits, options),
});
