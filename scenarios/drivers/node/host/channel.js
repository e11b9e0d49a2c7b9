// Exchanges JSON lines with Holdfast.
"use strict";

// These are saved before the runtime replaces them.
const { readSync, writeSync } = require("node:fs");
const { Socket } = require("node:net");
const { exit } = process;

const installScript = require("node:path").resolve(__dirname, "../../install.sh");

class Channel {
  #fd;
  #socket = null;
  #chunk = Buffer.alloc(65536);
  #unread = Buffer.alloc(0);

  constructor(fd) {
    this.#fd = fd;
  }

  /** Blocks until the next message and returns it. Exits if Holdfast has closed the channel. */
  receive() {
    for (;;) {
      const message = this.#takeMessage();
      if (message) return message;
      const size = readSync(this.#fd, this.#chunk);
      if (size === 0) exit(0);
      this.#unread = Buffer.concat([this.#unread, this.#chunk.subarray(0, size)]);
    }
  }

  /** Passes all further messages to `handle` from the event loop. Replaces receive(). */
  listen(handle) {
    const deliver = (bytes) => {
      this.#unread = Buffer.concat([this.#unread, bytes]);
      for (let message; (message = this.#takeMessage());) handle(message);
    };
    this.#socket = new Socket({ fd: this.#fd });
    this.#socket.on("data", deliver);
    this.#socket.on("close", () => exit(0));
    this.#socket.on("error", () => exit(0));
    deliver(Buffer.alloc(0));
  }

  send(messages) {
    const bytes = Buffer.from(messages.map((message) => `${JSON.stringify(message)}\n`).join(""));
    if (this.#socket) {
      this.#socket.write(bytes);
      return;
    }
    for (let sent = 0; sent < bytes.length;) sent += writeSync(this.#fd, bytes, sent);
  }

  /** Reports a failure of the driver and exits, so that the library cannot catch it. */
  fail(error) {
    let message = String(error?.message ?? error).split("\n")[0];
    if (error?.code === "MODULE_NOT_FOUND") {
      message += `; install it next to the driver, or run ${installScript} node`;
    }
    try {
      writeSync(2, `${error?.stack ?? error}\n`);
      this.send([{ type: "error", message }]);
    } finally {
      exit(1);
    }
  }

  #takeMessage() {
    const end = this.#unread.indexOf("\n");
    if (end < 0) return null;
    const line = this.#unread.toString("utf8", 0, end);
    this.#unread = this.#unread.subarray(end + 1);
    return JSON.parse(line);
  }
}

module.exports = { Channel };
