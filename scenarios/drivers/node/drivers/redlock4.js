// node-redlock 4 on ioredis.
"use strict";

const Redlock = require("redlock-4");
const ioredis = require("../adapters/ioredis");
const { OPTIONS, retryCount, settingsOf, withDeadline } = require("../adapters/redlock");

exports.describe = (config) => ({
  ...ioredis.describe("redlock-4", OPTIONS),
  claim: "deadline",
  wait: config.options.retryCount === undefined ? "limited" : "once",
  key: "$key",
  extend: true,
  multipleNodes: true,
  acquireAll: true,
});

exports.connect = (config) => {
  const clients = ioredis.connect(config);
  const redlock = new Redlock(clients, settingsOf(config));
  return async ({ keys, ttlMs, waitMs }) => {
    // lockWithOptions() ignores a retryCount of 0, so each acquire has its own instance.
    const settings = { ...settingsOf(config), retryCount: retryCount(config, waitMs) };
    return withDeadline(redlock, await new Redlock(clients, settings).lock(keys, ttlMs));
  };
};
