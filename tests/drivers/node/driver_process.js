// Plays Holdfast's side of the wire protocol against a real driver process.
"use strict";

const { spawn } = require("node:child_process");
const fs = require("node:fs");
const os = require("node:os");
const path = require("node:path");
const readline = require("node:readline");

const LAUNCH = path.resolve(__dirname, "../../../scenarios/drivers/node/launch.sh");
const EPOCH_MS = 1_700_000_000_000;

class DriverProcess {
  #lines;
  #now = 0;

  /** Starts a driver file with this source, next to `files`. The process ends with the test `t`. */
  constructor(t, source, files = {}) {
    const folder = fs.mkdtempSync(path.join(os.tmpdir(), "holdfast-node-"));
    const file = path.join(folder, "driver.js");
    for (const [name, text] of Object.entries({ "driver.js": source, ...files })) {
      fs.mkdirSync(path.dirname(path.join(folder, name)), { recursive: true });
      fs.writeFileSync(path.join(folder, name), text);
    }
    this.child = spawn("sh", [LAUNCH, file], {
      stdio: ["ignore", "ignore", "pipe", "pipe"],
      timeout: 120_000,
    });
    this.#lines = readline.createInterface(this.child.stdio[3])[Symbol.asyncIterator]();
    t.after(() => {
      this.child.kill("SIGKILL");
      fs.rmSync(folder, { recursive: true });
    });
  }

  async receive() {
    return JSON.parse((await this.#lines.next()).value);
  }

  request(message) {
    this.child.stdio[3].write(`${JSON.stringify(message)}\n`);
    return this.receive();
  }

  hello(fields) {
    return this.request({ type: "hello", protocol: 1, world: "sim", node_count: 1, ...fields });
  }

  /** Runs a simulation step and returns its messages. */
  async step(message) {
    this.#now = message.now ?? this.#now;
    const messages = [
      await this.request({ now: this.#now, wall: EPOCH_MS * 1000 + this.#now, ...message }),
    ];
    while (!["idle", "error"].includes(messages.at(-1).type)) messages.push(await this.receive());
    return messages;
  }

  /** Starts a run, calls acquire, and returns the messages of that step. */
  async acquire(seed = 1) {
    await this.step({ type: "start", now: 0, client: "A", seed, nodes: [] });
    return this.step({ type: "acquire", id: 1 });
  }

  /** Does a whole run, firing timers until the driver sends a message. Returns that message. */
  async run(seed) {
    let [message] = await this.acquire(seed);
    while (message.next) [message] = await this.step({ type: "timer", now: message.next });
    if (message.type !== "error") await this.step({ type: "stop" });
    return message;
  }
}

/** Returns the source of a driver with this acquire function. */
function driverSource(acquire, description = { claim: "none" }) {
  return `exports.describe = () => (${JSON.stringify(description)});
    exports.connect = () => ${acquire};`;
}

/** Starts a simulated driver whose acquire calls `body` and returns the result as its token. */
async function simulate(t, body) {
  const driver = new DriverProcess(
    t,
    driverSource(`async () => ({ token: await (${body})(), release() {} })`),
  );
  await driver.hello();
  return driver;
}

module.exports = { DriverProcess, EPOCH_MS, driverSource, simulate };
