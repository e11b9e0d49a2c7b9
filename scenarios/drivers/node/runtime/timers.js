// Implements the timer functions of Node.js on the simulated event loop.
"use strict";

const timers = require("node:timers");
const promises = require("node:timers/promises");
const { promisify } = require("node:util");

function withArguments(callback, args) {
  if (typeof callback !== "function") throw new TypeError("the callback must be a function");
  return function () {
    callback.apply(this, args);
  };
}

/** Resolves to `value` when the task that `schedule` creates runs. Rejects if `signal` aborts. */
function waitForTask(schedule, value, { signal } = {}) {
  return new Promise((resolve, reject) => {
    const task = schedule(() => {
      signal?.removeEventListener("abort", abort);
      resolve(value);
    });
    function abort() {
      task.close();
      const error = new Error("The operation was aborted", { cause: signal.reason });
      reject(Object.assign(error, { name: "AbortError", code: "ABORT_ERR" }));
    }
    if (signal?.aborted) abort();
    else signal?.addEventListener("abort", abort, { once: true });
  });
}

function installPromises(loop) {
  promises.setTimeout = (ms, value, options) =>
    waitForTask((done) => loop.addTimer(done, ms), value, options);
  promises.setImmediate = (value, options) =>
    waitForTask((done) => loop.addImmediate(done), value, options);
  promises.setInterval = async function* (ms, value, options) {
    let ticks = 0;
    let wake;
    const tick = () => {
      ticks++;
      wake?.();
    };
    const interval = loop.addTimer(tick, ms, { repeats: true });
    const onNextTick = (done) => {
      wake = done;
      return interval;
    };
    try {
      for (;;) {
        if (ticks === 0 || options?.signal?.aborted) await waitForTask(onNextTick, null, options);
        ticks--;
        yield value;
      }
    } finally {
      interval.close();
    }
  };
  promises.scheduler.wait = (ms, options) => promises.setTimeout(ms, undefined, options);
  promises.scheduler.yield = () => promises.setImmediate();
}

function installTimers(loop) {
  installPromises(loop);
  const cancel = (handle) => loop.cancel(handle);
  const functions = {
    setTimeout: (callback, ms, ...args) => loop.addTimer(withArguments(callback, args), ms),
    setInterval: (callback, ms, ...args) =>
      loop.addTimer(withArguments(callback, args), ms, { repeats: true }),
    setImmediate: (callback, ...args) => loop.addImmediate(withArguments(callback, args)),
    clearTimeout: cancel,
    clearInterval: cancel,
    clearImmediate: cancel,
  };
  functions.setTimeout[promisify.custom] = promises.setTimeout;
  functions.setImmediate[promisify.custom] = promises.setImmediate;
  Object.assign(globalThis, functions);
  Object.assign(timers, functions);

  AbortSignal.timeout = (ms) => {
    const controller = new AbortController();
    const message = "The operation was aborted due to timeout";
    loop.addTimer(() => controller.abort(new DOMException(message, "TimeoutError")), ms);
    return controller.signal;
  };
}

module.exports = { installTimers };
