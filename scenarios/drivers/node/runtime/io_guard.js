// Stops the driver when real I/O would make a run depend on more than its seed.
// This catches accidents. It is not a security boundary.
"use strict";

const { AsyncResource, createHook } = require("node:async_hooks");
const childProcess = require("node:child_process");
const fs = require("node:fs");
const { setImmediate: realSetImmediate } = require("node:timers");
const tls = require("node:tls");
const { callbackify } = require("node:util");

// The async hook does not see these calls, or sees them too late for a clear message.
const FORBIDDEN = [
  ["tls", tls, /^connect$/],
  ["child_process", childProcess, /^(exec|spawn|fork)/],
  ["fs", fs, /^(writeFile|appendFile|copyFile|cp|mk.*|rm.*|rename|.*[^d]link|link|truncate)Sync$/],
  ["net.Server", require("node:net").Server.prototype, /^listen$/],
  ["process", process, /^kill$/], // process.pid is simulated, and may belong to another process.
  ["Atomics", Atomics, /^wait/],
  ["globalThis", globalThis, /^fetch$/],
];

// Applications install signal handlers, but a simulation sends no signals.
const HARMLESS_RESOURCES = new Set(["PROMISE", "TickObject", "SIGNALWRAP"]);

let isRuntimeCall = false;

/** Runs `callback` in a turn of the real event loop. Resolves when its promise jobs have run. */
function runToCompletion(callback) {
  return new Promise((resolve) => {
    isRuntimeCall = true;
    // Between two immediates, Node.js drains ticks and promise jobs, and reports rejections.
    realSetImmediate(callback);
    realSetImmediate(resolve);
    isRuntimeCall = false;
  });
}

// Reading a file (ioredis reads its package.json) and logging complete within the step.
function makeHarmlessIoSynchronous() {
  fs.promises.readFile = async (file, options) => fs.readFileSync(file, options);
  fs.readFile = callbackify(fs.promises.readFile);
  for (const stream of [process.stdout, process.stderr]) {
    stream.write = (text, encoding, done = encoding) => {
      try {
        fs.writeSync(stream.fd, text);
      } catch {
        // A full pipe must not change the run.
      }
      if (typeof done === "function") process.nextTick(done);
      return true;
    };
  }
}

/** Calls `fail(error)` for all later real I/O. The error's stack shows the caller. */
function installIoGuard(fail) {
  const reject = (what) =>
    fail(
      new Error(`${what} is not supported in a simulation; remove it, or set "worlds" to ["live"]`),
    );

  makeHarmlessIoSynchronous();
  for (const [label, object, pattern] of FORBIDDEN) {
    for (const name of Object.getOwnPropertyNames(object)) {
      if (pattern.test(name)) object[name] = () => reject(`${label}.${name}`);
    }
  }
  for (const name of ["openSync", "readFileSync"]) {
    const original = fs[name];
    fs[name] = (file, ...args) => {
      if (name === "openSync" && args[0] && args[0] !== "r") reject(`writing to ${file}`);
      if (/^\/(dev|proc)\//.test(file)) reject(`reading ${file}`);
      return original(file, ...args);
    };
  }

  createHook({
    init(id, type, trigger, resource) {
      if (isRuntimeCall || HARMLESS_RESOURCES.has(type)) return;
      if (!(resource instanceof AsyncResource)) reject(`real I/O (${type})`);
    },
  }).enable();
}

module.exports = { installIoGuard, runToCompletion };
