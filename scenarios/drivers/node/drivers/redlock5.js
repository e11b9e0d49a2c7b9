// node-redlock 5 on ioredis.
"use strict";

const { default: Redlock } = require("redlock-5");
const { redlockDriver } = require("../adapters/redlock");

module.exports = redlockDriver("redlock-5", Redlock);
