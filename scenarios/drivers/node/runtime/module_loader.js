// Loads CommonJS modules with new state for every run. Unlike clearing require.cache, it keeps
// the resolved paths and the compiled code, which are most of the cost of loading.
"use strict";

const { createRequire, isBuiltin } = require("node:module");
const { DriverError } = require("../host/session");
const { compileCommonJs, compileDriver, needsConversion, readSource } = require("../host/source");

function compile(filename) {
  if (filename.endsWith(".node")) {
    throw new Error(`the native addon ${filename} cannot be simulated; set "worlds" to ["live"]`);
  }
  const source = readSource(filename);
  if (filename.endsWith(".json")) return (module) => (module.exports = JSON.parse(source));
  try {
    return compileCommonJs(filename, source);
  } catch (error) {
    if (!needsConversion(filename)) throw error;
    const message =
      `${filename} is not valid CommonJS (${error.message}); ` +
      "load ES modules and TypeScript with an import statement in the driver";
    throw new DriverError(message);
  }
}

class ModuleLoader {
  #compiled = new Map();
  #file;

  /** Compiles the driver `file`. Call this before real I/O is forbidden. */
  constructor(file) {
    this.#file = file;
    this.#add(file, compileDriver(file));
  }

  /** Evaluates the driver and its dependencies as if for the first time. Returns its exports. */
  loadFresh() {
    return this.#load(this.#file, {}, {});
  }

  #add(filename, body) {
    const { resolve } = createRequire(filename);
    this.#compiled.set(filename, { body, resolve, resolved: new Map() });
  }

  #load(filename, cache, parent) {
    if (cache[filename]) return cache[filename].exports;
    if (!this.#compiled.has(filename)) this.#add(filename, compile(filename));
    const { body, resolve, resolved } = this.#compiled.get(filename);

    const module = { id: filename, filename, parent, exports: {} };
    module.require = (name) => {
      if (isBuiltin(name)) return require(name);
      if (!resolved.has(name)) resolved.set(name, resolve(name));
      return this.#load(resolved.get(name), cache, module);
    };
    Object.assign(module.require, { resolve, cache });

    cache[filename] = module;
    try {
      body(module);
    } catch (error) {
      delete cache[filename];
      throw error;
    }
    return module.exports;
  }
}

module.exports = { ModuleLoader };
