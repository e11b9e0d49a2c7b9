// Replaces every clock of the process with the time of the current step.
"use strict";

const os = require("node:os");

const MAX_READS_PER_STEP = 100_000;

class Clock {
  /** Monotonic time in microseconds. */
  now = 0;
  #wall = 0;
  #origin = { now: 0, wall: 0 };
  #reads = 0;

  /** Sets both clocks, in microseconds. */
  set({ now, wall }) {
    this.now = now;
    this.#wall = wall;
    this.#reads = 0;
  }

  /** The wall clock with the fraction of a millisecond that Date.now() drops. */
  get wallMs() {
    return this.#wall / 1000;
  }

  /** Makes the current time the start of the process. */
  reset() {
    this.#origin = { now: this.now, wall: this.#wall };
  }

  /** Replaces Date, performance and hrtime. Calls `fail` if the library spins on a clock. */
  install(fail) {
    const read = (time) => {
      if (++this.#reads > MAX_READS_PER_STEP) {
        fail(
          new Error(
            'busy wait: simulated time does not pass while code runs; wait with a timer, or set "worlds" to ["live"]',
          ),
        );
      }
      return time;
    };
    const wallMs = () => Math.floor(read(this.wallMs));

    Date.now = wallMs;
    globalThis.Date = new Proxy(Date, {
      construct: (target, args, newTarget) =>
        Reflect.construct(target, args.length > 0 ? args : [wallMs()], newTarget),
      apply: () => new Date().toString(),
    });
    Date.prototype.constructor = Date;

    performance.now = () => (read(this.now) - this.#origin.now) / 1000;
    Object.defineProperty(performance, "timeOrigin", { get: () => this.#origin.wall / 1000 });
    process.uptime = () => performance.now() / 1000;
    os.uptime = () => read(this.now) / 1e6;
    process.hrtime = ([seconds, nanoseconds] = [0, 0]) => {
      const elapsed = read(this.now) - seconds * 1e6 - nanoseconds / 1000;
      return [Math.floor(elapsed / 1e6), (elapsed % 1e6) * 1000];
    };
    process.hrtime.bigint = () => BigInt(read(this.now)) * 1000n;
  }
}

module.exports = { Clock };
