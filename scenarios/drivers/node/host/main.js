// Runs a driver file under the wire protocol of scenarios/drivers/README.md.
"use strict";

const { realpathSync } = require("node:fs");
const { Channel } = require("./channel");

const PROTOCOL = 1;
const channel = new Channel(3);

async function main(file) {
  const hello = channel.receive();
  if (hello.protocol !== PROTOCOL) {
    throw new Error(`protocol ${hello.protocol} is not supported; this host speaks ${PROTOCOL}`);
  }
  const { serve } = require(hello.world === "sim" ? "../runtime/simulation" : "./live");
  await serve(channel, realpathSync(file), hello);
}

main(process.argv[2]).catch((error) => channel.fail(error));
