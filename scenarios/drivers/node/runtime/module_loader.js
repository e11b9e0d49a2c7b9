// Loads CommonJS modules with new state for every run. Unlike clearing require.cache, it keeps
// the resolved paths and the compiled code, which are most of the cost of loading.
"use strict";

const fs = require("node:fs");
const { createRequire, isBuiltin } = require("node:module");
const path = require("node:path");
const vm = require("node:vm");

const PARAMETERS = ["module", "exports", "require", "__filename", "__dirname"];

function compile(filename) {
  if (filename.endsWith(".node")) {
    throw new Error(`the native addon ${filename} cannot be simulated; use --world live`);
  }
  const source = fs.readFileSync(filename, "utf8").replace(/^\uFEFF/, "");
  if (filename.endsWith(".json")) return (module) => (module.exports = JSON.parse(source));
  try {
    return vm.compileFunction(source, PARAMETERS, { filename });
  } catch (error) {
    if (!/\b(import|export)\b/.test(error.message)) throw error;
    throw new Error(
      `${filename} is an ES module, which cannot be reloaded between runs; ` +
        "convert it with: npx esbuild FILE --bundle --platform=node --outfile=driver.cjs",
    );
  }
}

class ModuleLoader {
  #compiled = new Map();

  /** Evaluates `file` and its dependencies as if for the first time, and returns its exports. */
  loadFresh(file) {
    return this.#load(fs.realpathSync(file), {}, {});
  }

  #load(filename, cache, parent) {
    if (cache[filename]) return cache[filename].exports;
    if (!this.#compiled.has(filename)) {
      const { resolve } = createRequire(filename);
      this.#compiled.set(filename, { body: compile(filename), resolve, resolved: new Map() });
    }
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
      body.call(
        module.exports,
        module,
        module.exports,
        module.require,
        filename,
        path.dirname(filename),
      );
    } catch (error) {
      delete cache[filename];
      throw error;
    }
    return module.exports;
  }
}

module.exports = { ModuleLoader };
