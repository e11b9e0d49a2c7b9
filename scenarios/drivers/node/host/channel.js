// Exchanges JSON lines with Holdfast.
"use strict";

const { Socket } = require("node:net");

const { dependencies: shipped } = require("../package.json");
const { DriverError, printError } = require("./session");
const installScript = require("node:path").resolve(__dirname, "../../install.sh");

class Channel {
  #socket;

  /** Passes each message to the async function `handle`. Exits when Holdfast has gone. */
  constructor(fd, handle) {
    const exit = () => process.exit(0);
    this.#socket = new Socket({ fd }).on("close", exit).on("error", exit);
    let unread = "";
    this.#socket.setEncoding("utf8").on("data", (text) => {
      const lines = (unread + text).split("\n");
      unread = lines.pop();
      for (const line of lines) handle(JSON.parse(line)).catch((error) => this.fail(error));
    });
  }

  send(message) {
    this.#socket.write(`${JSON.stringify(message)}\n`);
  }

  /** Reports a failure of the driver and exits, so that the library cannot catch it. */
  fail(error) {
    let message = String(error?.message ?? error).split("\n")[0];
    if (error?.code === "MODULE_NOT_FOUND") {
      const name = /'([^./][^']*)'/.exec(message)?.[1];
      if (name) message += `; run npm install ${name} in your project`;
      if (name in shipped) message += `, or ${installScript} node`;
    }
    try {
      if (!(error instanceof DriverError)) printError(error);
      this.send({ type: "error", message });
    } finally {
      process.exit(1);
    }
  }
}

module.exports = { Channel };
