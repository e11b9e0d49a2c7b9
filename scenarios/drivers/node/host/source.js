// Reads a driver as CommonJS.
"use strict";

const { execFileSync } = require("node:child_process");
const fs = require("node:fs");
const path = require("node:path");
const vm = require("node:vm");

const PARAMETERS = ["module", "exports", "require", "__filename", "__dirname"];

function readSource(filename) {
  return fs.readFileSync(filename, "utf8").replace(/^\uFEFF/, "");
}

/** Returns a function that evaluates `source` for a module object with `exports` and `require`. */
function compileCommonJs(filename, source = readSource(filename)) {
  const body = vm.compileFunction(source, PARAMETERS, { filename });
  const folder = path.dirname(filename);
  return (module) =>
    body.call(module.exports, module, module.exports, module.require, filename, folder);
}

/** Returns true for TypeScript, and for JavaScript that is not valid CommonJS. */
function needsConversion(filename) {
  if (!filename.endsWith(".js")) return /\.(mjs|[cm]?ts)$/.test(filename);
  try {
    compileCommonJs(filename);
    return false;
  } catch {
    return true;
  }
}

/** Like compileCommonJs(), but converts the file if necessary. That starts a subprocess. */
function compileDriver(filename) {
  if (!needsConversion(filename)) return compileCommonJs(filename);
  const { source, error } = JSON.parse(
    execFileSync(process.execPath, [require.resolve("./bundle"), filename], {
      maxBuffer: Infinity,
    }),
  );
  if (error) throw Object.assign(new Error(error.message), error);
  return compileCommonJs(filename, source);
}

module.exports = { compileDriver, needsConversion };
