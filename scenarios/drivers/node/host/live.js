// Runs a driver with real time and real sockets.
"use strict";

const { createRequire } = require("node:module");
const { configOf, replyToHello } = require("./handshake");
const { Session, reportUncaughtErrors } = require("./session");
const { compileDriver } = require("./source");

function serve(channel, file, hello) {
  const send = (message) => channel.send([message]);
  const fail = (error) => channel.fail(error);
  const crash = (message) => {
    send({ type: "crash", message });
    process.exit(1);
  };

  const loaded = { exports: {}, require: createRequire(file) };
  compileDriver(file)(loaded);
  const driver = loaded.exports;
  send(replyToHello(driver, file, hello));
  reportUncaughtErrors(crash, fail);

  const world = { send, wallMs: Date.now };
  let session;
  async function handle(message) {
    if (message.type === "start") session = new Session(driver, configOf(hello), message, world);
    else await session.call(message);
  }
  channel.listen((message) => handle(message).catch(fail));
}

module.exports = { serve };
