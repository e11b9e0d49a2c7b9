// @sesamecare-oss/redlock, a fork of node-redlock 5, on ioredis.
"use strict";

const { Redlock } = require("@sesamecare-oss/redlock");
const { redlockDriver } = require("../adapters/redlock");

module.exports = redlockDriver("@sesamecare-oss/redlock", Redlock);
