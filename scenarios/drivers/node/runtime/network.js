// Replaces TCP clients and name lookups, and routes socket messages.
"use strict";

const dns = require("node:dns");
const net = require("node:net");
const { promisify } = require("node:util");
const { SimulatedSocket } = require("./socket");

// Holdfast resolves names when a socket connects, so a lookup returns the name itself.
function installLookup() {
  dns.promises.lookup = async (address, options) =>
    options?.all ? [{ address, family: 4 }] : { address, family: 4 };
  dns.lookup = (address, options, callback = options) => {
    if (options?.all) setImmediate(callback, null, [{ address, family: 4 }]);
    else setImmediate(callback, null, address, 4);
  };
  dns.lookup[promisify.custom] = dns.promises.lookup;
}

class Network {
  #send;
  #fail;
  #lastId = 0;
  #sockets = new Map();

  constructor(send, fail) {
    this.#send = send;
    this.#fail = fail;
  }

  /** Discards all sockets without notifying them. */
  reset() {
    this.#lastId = 0;
    this.#sockets.clear();
  }

  install() {
    const network = this;
    net.Socket = class Socket extends SimulatedSocket {
      constructor(options) {
        super(network, options);
      }
    };
    net.connect = (...args) => new net.Socket(args[0]).connect(...args);
    net.createConnection = net.connect;
    installLookup();
  }

  /** Starts to connect `socket` and returns its id. */
  open(socket) {
    const { remoteAddress: host, remotePort: port } = socket;
    if (!Number.isInteger(port)) {
      this.#fail(new Error("only TCP is simulated; connect to the host and port in `nodes`"));
    }
    this.#sockets.set(++this.#lastId, socket);
    this.#send({ type: "connect", socket: this.#lastId, host, port });
    return this.#lastId;
  }

  write(id, bytes) {
    this.#send({ type: "write", socket: id, bytes: bytes.toString("base64") });
  }

  close(id) {
    if (this.#sockets.delete(id)) this.#send({ type: "close", socket: id });
  }

  deliver(message) {
    const socket = this.#sockets.get(message.socket);
    if (message.type === "closed") this.#sockets.delete(message.socket);
    socket?.deliver(message);
  }
}

module.exports = { Network };
