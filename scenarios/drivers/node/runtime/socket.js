// A net.Socket whose peer is a simulated server.
"use strict";

const { Duplex } = require("node:stream");

class SimulatedSocket extends Duplex {
  connecting = false;
  pending = true;
  #network;
  #id;
  #idleTimer;
  #afterConnect; // A stream has at most one outstanding write or shutdown.

  constructor(network, { signal } = {}) {
    super({ allowHalfOpen: false, signal });
    this.#network = network;
  }

  /** Accepts (options[, listener]) and (port[, host][, listener]). */
  connect(...args) {
    if (typeof args.at(-1) === "function") this.once("connect", args.pop());
    const options = typeof args[0] === "object" ? args[0] : { port: args[0], host: args[1] };
    if (this.destroyed) this._undestroy();
    this.remoteAddress = options.host ?? "localhost";
    this.remotePort = options.path ? NaN : Number(options.port);
    this.connecting = true;
    this.#id = this.#network.open(this);
    if (options.timeout) this.setTimeout(options.timeout);
    return this;
  }

  /** Handles a `connected`, `data` or `closed` message. */
  deliver({ type, bytes, reason }) {
    this.#idleTimer?.refresh();
    if (type === "data") {
      this.push(Buffer.from(bytes, "base64"));
    } else if (type === "connected") {
      this.connecting = false;
      this.pending = false;
      this.#afterConnect?.();
      this.emit("connect");
      this.emit("ready");
      this.read(0);
    } else {
      const [syscall, code] =
        reason === "refused" ? ["connect", "ECONNREFUSED"] : ["read", "ECONNRESET"];
      this.destroy(Object.assign(new Error(`${syscall} ${code}`), { syscall, code }));
    }
  }

  get readyState() {
    if (this.connecting) return "opening";
    return this.writable ? "open" : "closed";
  }

  setTimeout(ms, listener) {
    this.timeout = ms;
    clearTimeout(this.#idleTimer);
    if (ms > 0 && !this.destroyed) {
      this.#idleTimer = setTimeout(() => this.emit("timeout"), ms);
      if (listener) this.once("timeout", listener);
    } else if (listener) {
      this.off("timeout", listener);
    }
    return this;
  }

  // Unlike other streams, a socket passes `hadError` to its close listeners.
  emit(event, ...args) {
    return event === "close"
      ? super.emit(event, Boolean(this.errored))
      : super.emit(event, ...args);
  }

  _read() {}

  _writev(chunks, done) {
    this.#whenConnected(() => {
      this.#idleTimer?.refresh();
      this.#network.write(this.#id, Buffer.concat(chunks.map(({ chunk }) => chunk)));
      done();
    });
  }

  // The protocol has no half-close, so end() closes both directions.
  _final(done) {
    this.#whenConnected(() => {
      this.#network.close(this.#id);
      this.push(null);
      this.read(0);
      done();
    });
  }

  _destroy(error, done) {
    this.connecting = false;
    this.pending = true;
    this.#afterConnect = undefined;
    clearTimeout(this.#idleTimer);
    this.#network.close(this.#id);
    setImmediate(done, error);
  }

  #whenConnected(action) {
    if (this.pending) this.#afterConnect = action;
    else action();
  }
}

// These settings have no effect on a simulated connection.
for (const name of ["setNoDelay", "setKeepAlive", "ref", "unref"]) {
  SimulatedSocket.prototype[name] = function () {
    return this;
  };
}

module.exports = { SimulatedSocket };
