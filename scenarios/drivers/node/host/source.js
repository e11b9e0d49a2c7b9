// Reads a driver as CommonJS.
"use strict";

const { execFileSync } = require("node:child_process");
const fs = require("node:fs");
const { SourceMap } = require("node:module");
const path = require("node:path");
const vm = require("node:vm");

const PARAMETERS = ["module", "exports", "require", "__filename", "__dirname"];

function readSource(filename) {
  return fs.readFileSync(filename, "utf8").replace(/^\uFEFF/, "");
}

/** Returns a function that evaluates `source` for a module object with `exports` and `require`. */
function compileCommonJs(filename, source = readSource(filename)) {
  const importModuleDynamically = vm.constants?.USE_MAIN_CONTEXT_DEFAULT_LOADER; // Since Node.js 20.12.
  const body = vm.compileFunction(source, PARAMETERS, { filename, importModuleDynamically });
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

/** Makes stack traces name the original files and lines of the bundle `filename`. */
function mapStackTraces(filename, payload) {
  const map = new SourceMap(payload);
  const original = (site) => {
    if (site.getFileName() !== filename) return site;
    const [line, column] = [site.getLineNumber(), site.getColumnNumber()];
    const entry = map.findEntry(line - 1, column - 1);
    const isGenerated = /^(required:|<stdin>|$)/.test(entry.originalSource ?? "");
    if (isGenerated) return site.getFunctionName() ?? "<anonymous>";
    const file = path.resolve(path.dirname(filename), entry.originalSource);
    const place = `${file}:${entry.originalLine + 1}:${entry.originalColumn + 1}`;
    return String(site).replace(`${filename}:${line}:${column}`, () => place);
  };
  Error.prepareStackTrace = (error, sites) =>
    [Error.prototype.toString.call(error), ...sites.map(original)].join("\n    at ");
}

/**
 * Like compileCommonJs(), but converts the file if necessary. That starts a subprocess, unless
 * `bundleFile` has its output. The caller must await the evaluation.
 */
function compileDriver(filename, bundleFile) {
  if (!needsConversion(filename)) return compileCommonJs(filename);
  const command = [require.resolve("./bundle"), filename];
  const output = bundleFile
    ? fs.readFileSync(bundleFile)
    : execFileSync(process.execPath, command, { maxBuffer: Infinity });
  const { source, map, error } = JSON.parse(output);
  if (error) throw Object.assign(new Error(error.message), error);
  mapStackTraces(filename, JSON.parse(map));
  return compileCommonJs(filename, source);
}

module.exports = { compileDriver, needsConversion };
