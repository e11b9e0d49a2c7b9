// Queues timers and immediates in simulated time. Promises and nextTick stay with Node.js.
"use strict";

const { AsyncResource } = require("node:async_hooks");

const MAX_DELAY_MS = 2 ** 31 - 1;

// A library may poll with setImmediate. After this many turns in one step, 1 ms passes.
const MAX_TURNS_PER_STEP = 100;

/** What setTimeout, setInterval and setImmediate return. Keeps the AsyncLocalStorage context. */
class Task extends AsyncResource {
  #loop;
  #referenced = true;
  cancelled = false;

  constructor(loop, id, callback) {
    super("HoldfastTask");
    this.#loop = loop;
    this.id = id;
    this.run = () => this.runInAsyncScope(callback, this);
  }

  // The application is assumed to stay alive, so unreferenced timers fire, too.
  ref() {
    this.#referenced = true;
    return this;
  }

  unref() {
    this.#referenced = false;
    return this;
  }

  hasRef() {
    return this.#referenced;
  }

  refresh() {
    if (!this.cancelled) this.#loop.arm(this);
    return this;
  }

  close() {
    this.#loop.cancel(this);
    return this;
  }

  [Symbol.toPrimitive]() {
    return this.id;
  }
}

class EventLoop {
  #clock;
  #lastId = 0;
  #timers = new Map(); // By id, in the order in which they were armed.
  #immediates = new Map();

  constructor(clock) {
    this.#clock = clock;
  }

  /** Discards all tasks. */
  reset() {
    this.#lastId = 0;
    this.#timers.clear();
    this.#immediates.clear();
  }

  /** Adds a timer. As in Node.js, a delay that is out of range becomes 1 ms. */
  addTimer(callback, delayMs, { repeats = false } = {}) {
    const timer = new Task(this, ++this.#lastId, callback);
    timer.delay = (delayMs >= 1 && delayMs <= MAX_DELAY_MS ? Math.trunc(delayMs) : 1) * 1000;
    timer.repeats = repeats;
    this.arm(timer);
    return timer;
  }

  addImmediate(callback) {
    const task = new Task(this, ++this.#lastId, callback);
    this.#immediates.set(task.id, task);
    return task;
  }

  /** Restarts a timer from the current time, so an interval fires only once after a pause. */
  arm(timer) {
    timer.due = this.#clock.now + timer.delay;
    this.#timers.delete(timer.id);
    this.#timers.set(timer.id, timer);
  }

  /** Cancels a task, or the timer with this id. Ignores other values. */
  cancel(handle) {
    const task = handle instanceof Task ? handle : this.#timers.get(Number(handle));
    if (!task) return;
    task.cancelled = true;
    this.#timers.delete(task.id);
    this.#immediates.delete(task.id);
  }

  /** Returns the monotonic time of the next task in microseconds, or null. */
  nextWakeUp() {
    const due = this.#earliestTimer()?.due ?? null;
    return this.#immediates.size > 0 ? Math.min(due ?? Infinity, this.#clock.now + 1000) : due;
  }

  /** Yields the callbacks that can run now, in the order that Node.js uses after an I/O event. */
  *runnable() {
    for (let turn = 0; turn < MAX_TURNS_PER_STEP; turn++) {
      for (const task of [...this.#immediates.values()]) {
        if (this.#immediates.delete(task.id)) yield task.run;
      }
      for (let timer; (timer = this.#earliestTimer())?.due <= this.#clock.now;) {
        if (timer.repeats) this.arm(timer);
        else this.#timers.delete(timer.id);
        yield timer.run;
      }
      if (this.#immediates.size === 0) return;
    }
  }

  #earliestTimer() {
    let earliest;
    for (const timer of this.#timers.values()) {
      if (!earliest || timer.due < earliest.due) earliest = timer;
    }
    return earliest;
  }
}

module.exports = { EventLoop };
