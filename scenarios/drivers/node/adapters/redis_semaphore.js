// Drives the mutexes of redis-semaphore. Without its refresh, the library claims nothing.
"use strict";

const ioredis = require("./ioredis");

/** `createMutex(clients, key, options)` constructs the class under test. */
exports.semaphoreDriver = ({ multipleNodes, createMutex }) => ({
  describe: ({ watchdog }) => ({
    ...ioredis.describe("redis-semaphore", watchdog ? { refreshInterval: "number" } : {}),
    claim: watchdog ? "until_lost" : "none",
    wait: "limited",
    key: "mutex:$key",
    multipleNodes,
    watchdog: true,
    cancel: true,
  }),

  connect(config) {
    const clients = ioredis.connect(config);
    return async ({ key, ttlMs, waitMs, signal, onLost }) => {
      const mutex = createMutex(clients, key, {
        lockTimeout: ttlMs,
        retryInterval: config.retryMs,
        refreshInterval: config.watchdog ? config.options.refreshInterval : 0,
        onLockLost: onLost,
        ...(waitMs > 0 ? { acquireTimeout: waitMs } : { acquireAttemptsLimit: 1 }),
      });
      if (!(await mutex.tryAcquire(signal))) return null;
      return {
        token: mutex.identifier,
        held: config.watchdog ? () => mutex.isAcquired : undefined,
        release: () => mutex.release(),
      };
    };
  },
});
