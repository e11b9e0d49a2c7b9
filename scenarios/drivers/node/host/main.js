// Runs a driver file under the wire protocol of scenarios/drivers/README.md.
"use strict";

const { createHash } = require("node:crypto");
const { realpathSync } = require("node:fs");
const { createRequire } = require("node:module");
const { Channel } = require("./channel");
const { configOf, replyToHello } = require("./handshake");
const { Session, reportUncaughtErrors } = require("./session");
const { compileDriver } = require("./source");

const PROTOCOL = 1;
const file = realpathSync(process.argv[2]);
const channel = new Channel(3, handle);
const loaded = { exports: {}, require: createRequire(file) };
let hello;
let session;

// All copies of a snapshot would draw the same numbers, and V8's generator cannot be seeded.
let randomSeed = Math.random();
let draws = 0;
if (process.env.HOLDFAST_RUNTIME) {
  Math.random = () =>
    createHash("sha256").update(`${randomSeed} ${draws++}`).digest().readUIntBE(0, 6) / 2 ** 48;
}

async function handle(message) {
  if (message.type === "hello") return greet(message);
  if (message.type !== "start") return session.call(message);

  randomSeed = message.seed;
  session = new Session(loaded.exports, configOf(hello), message, (reply) => channel.send(reply));
}

function greet(message) {
  hello = message;
  if (hello.protocol !== PROTOCOL) {
    throw new Error(`protocol ${hello.protocol} is not supported; this host speaks ${PROTOCOL}`);
  }
  compileDriver(file)(loaded);
  channel.send(replyToHello(loaded.exports, file, hello));
  reportUncaughtErrors(channel);
}
