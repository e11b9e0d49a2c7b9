// Runs a driver in simulated time, one step for each message from Holdfast.
"use strict";

const { configOf, replyToHello } = require("../host/handshake");
const { Session, reportUncaughtErrors } = require("../host/session");
const { Clock } = require("./clock");
const { EventLoop } = require("./event_loop");
const { installIoGuard, runToCompletion } = require("./io_guard");
const { ModuleLoader } = require("./module_loader");
const { Network } = require("./network");
const { saveProcessState } = require("./process_state");
const { Random } = require("./random");
const { installTimers } = require("./timers");

class Simulation {
  #file;
  #hello;
  #fail;
  #clock = new Clock();
  #loop = new EventLoop(this.#clock);
  #random = new Random();
  #loader;
  #network;
  #restoreProcessState;
  #session;
  #running = false;
  #outbox = [];

  /** Takes over the process. `fail(error)` must not return. */
  constructor(file, hello, fail) {
    this.#file = file;
    this.#hello = hello;
    this.#fail = fail;
    this.#loader = new ModuleLoader(file);
    this.#network = new Network((message) => this.#send(message), fail);

    process.env.TZ = "UTC";
    installIoGuard(fail); // First, because it opens stderr with the real net.Socket.
    installTimers(this.#loop);
    this.#clock.install(fail);
    this.#random.install(this.#loop);
    this.#network.install();
    reportUncaughtErrors((message) => this.#crash(message), fail);
    process.exit = (code = 0) => {
      const error = new Error(`process.exit(${code}) was called`);
      this.#crash(error.message);
      throw error;
    };
    this.#restoreProcessState = saveProcessState();
  }

  /** Returns the reply to `hello`. The side effects of loading the driver are discarded. */
  async handshake() {
    const reply = replyToHello(this.#reload({ seed: 0, client: "" }), this.#file, this.#hello);
    await runToCompletion(() => {});
    return reply;
  }

  /** Handles a message, runs the library until it is idle, and returns the messages to send. */
  async step(message) {
    this.#clock.set(message);
    if (message.type === "start") this.#running = true;
    if (message.type === "stop") this.#running = false;

    if (this.#running && message.type !== "timer")
      await runToCompletion(() => this.#handle(message));
    for (const callback of this.#loop.runnable()) {
      if (this.#running) await runToCompletion(callback);
    }
    // A callback that throws leaves its promise jobs queued. They must not reach the next run.
    if (!this.#running) await runToCompletion(() => {});

    const next = this.#running ? this.#loop.nextWakeUp() : null;
    return [...this.#outbox.splice(0), { type: "idle", next }];
  }

  #handle(message) {
    if (message.type === "start") this.#start(message);
    else if (message.socket) this.#network.deliver(message);
    else this.#session.call(message).catch(this.#fail);
  }

  #start(start) {
    try {
      const world = { send: (message) => this.#send(message), wallMs: () => this.#clock.wallMs };
      this.#session = new Session(this.#reload(start), configOf(this.#hello), start, world);
    } catch (error) {
      this.#fail(error);
    }
  }

  #reload(start) {
    this.#restoreProcessState();
    this.#clock.reset();
    this.#loop.reset();
    this.#network.reset();
    this.#random.reset(start);
    return this.#loader.loadFresh();
  }

  #send(message) {
    if (this.#running) this.#outbox.push(message);
  }

  #crash(message) {
    this.#send({ type: "crash", message });
    this.#running = false;
  }
}

async function serve(channel, file, hello) {
  const simulation = new Simulation(file, hello, (error) => channel.fail(error));
  channel.send([await simulation.handshake()]);
  for (;;) channel.send(await simulation.step(channel.receive()));
}

module.exports = { serve };
