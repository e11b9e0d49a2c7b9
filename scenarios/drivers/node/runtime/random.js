// Derives all randomness, and the identity of the process, from the seed.
"use strict";

const crypto = require("node:crypto");
const os = require("node:os");

class Random {
  #keystream;
  #hostname;
  #pid;

  reset({ seed, client }) {
    const key = crypto.createHash("sha256").update(`${seed} ${client}`).digest();
    this.#keystream = crypto.createCipheriv("aes-256-ctr", key, Buffer.alloc(16));
    this.#hostname = client;
    this.#pid = this.#integer(2, 2 ** 22);
  }

  install(loop) {
    const withOptionalCallback =
      (draw) =>
      (...args) => {
        if (typeof args.at(-1) !== "function") return draw(...args);
        const callback = args.pop();
        const value = draw(...args);
        loop.addImmediate(() => callback(null, value));
      };

    Math.random = () => this.#fraction();
    crypto.randomBytes = withOptionalCallback((size) => this.#bytes(size));
    crypto.pseudoRandomBytes = crypto.randomBytes;
    crypto.randomInt = withOptionalCallback((min, max) =>
      max === undefined ? this.#integer(0, min) : this.#integer(min, max),
    );
    crypto.randomFillSync = (...args) => this.#fill(...args);
    crypto.randomFill = withOptionalCallback(crypto.randomFillSync);
    crypto.randomUUID = () => this.#uuid();
    crypto.webcrypto.randomUUID = crypto.randomUUID;
    crypto.webcrypto.getRandomValues = (array) => this.#fill(array);

    // Hand-written locks often build their token from these two.
    os.hostname = () => this.#hostname;
    Object.defineProperty(process, "pid", { get: () => this.#pid });
  }

  #bytes(size) {
    return this.#keystream.update(Buffer.alloc(size));
  }

  #fraction() {
    return this.#bytes(6).readUIntBE(0, 6) / 2 ** 48;
  }

  #integer(min, max) {
    if (!(min < max)) throw new RangeError(`max (${max}) must be greater than min (${min})`);
    return min + Math.floor(this.#fraction() * (max - min));
  }

  // `offset` and `count` are in elements of the target.
  #fill(target, offset = 0, count = undefined) {
    const width = target.BYTES_PER_ELEMENT ?? 1;
    const size = count === undefined ? target.byteLength - offset * width : count * width;
    const view = new Uint8Array(target.buffer ?? target, target.byteOffset, target.byteLength);
    view.set(this.#bytes(size), offset * width);
    return target;
  }

  #uuid() {
    const bytes = this.#bytes(16);
    bytes[6] = (bytes[6] & 0x0f) | 0x40; // Version 4.
    bytes[8] = (bytes[8] & 0x3f) | 0x80; // The RFC 4122 variant.
    return bytes.toString("hex").replace(/(.{8})(.{4})(.{4})(.{4})/, "$1-$2-$3-$4-");
  }
}

module.exports = { Random };
