// Compiles the files that need `emitDecoratorMetadata`, as those of NestJS and tsyringe do. The
// metadata comes from types, which esbuild does not know, so TypeScript itself compiles them.
"use strict";

const fs = require("node:fs");
const { createRequire } = require("node:module");
const path = require("node:path");
const vm = require("node:vm");

// These options would suppress the output, or change the paths in its source map.
const OUTPUT_OPTIONS = [
  "noEmit",
  "noEmitOnError",
  "emitDeclarationOnly",
  "declaration",
  "composite",
  "sourceMap",
  "outDir",
  "outFile",
  "sourceRoot",
  "mapRoot",
];

const programs = new Map(); // The latest of each tsconfig.json. It has all imports of its root.
const typeSources = new Set(); // The files that any program has read.

function nearestConfig(folder) {
  const file = path.join(folder, "tsconfig.json");
  if (fs.existsSync(file)) return file;
  return folder === "/" ? undefined : nearestConfig(path.dirname(folder));
}

/** Returns the first of the modules that `file` can require, as a path, or undefined. */
function resolveAny(file, names) {
  for (const name of names) {
    try {
      return createRequire(file).resolve(name);
    } catch {
      continue;
    }
  }
  return undefined;
}

/** Returns the path of the file that `configFile` extends as `name`, or undefined. */
function resolveConfig(configFile, name) {
  return resolveAny(configFile, [`${name}.json`, `${name}/tsconfig.json`, name]);
}

/** Returns the own or inherited `emitDecoratorMetadata`. TypeScript need not be installed. */
function emitsMetadata(configFile) {
  if (!configFile) return undefined;
  // Unlike JSON, the file may have comments and trailing commas.
  const [config = {}] = vm.runInNewContext(`[${fs.readFileSync(configFile, "utf8")}\n]`);
  const inherited = [config.extends ?? []]
    .flat()
    .map((name) => resolveConfig(configFile, name))
    .map(emitsMetadata);
  return (
    config.compilerOptions?.emitDecoratorMetadata ?? inherited.findLast((one) => one !== undefined)
  );
}

async function hasDecorators(esbuild, sourcefile, source) {
  const tsconfigRaw = { compilerOptions: { experimentalDecorators: true } };
  const { code } = await esbuild.transform(source, { loader: "ts", sourcefile, tsconfigRaw });
  return code.includes("__decorateClass(");
}

/** TypeScript 7 lacks the compiler's API. Its makers publish version 6 under a second name. */
function loadTypeScript(configFile) {
  for (const name of ["typescript", "@typescript/typescript6"]) {
    const found = resolveAny(configFile, [name]);
    if (found && require(found).createProgram) return require(found);
  }
  throw new Error(
    `emitDecoratorMetadata in ${configFile} needs TypeScript 6 or earlier; ` +
      "run npm install --save-dev @typescript/typescript6 in your project",
  );
}

function createProgram(filename, configFile) {
  const ts = loadTypeScript(configFile);
  const forBundle = {
    module: ts.ModuleKind.Preserve ?? ts.ModuleKind.ESNext,
    moduleResolution: ts.ModuleResolutionKind.Bundler ?? ts.ModuleResolutionKind.NodeJs,
    inlineSourceMap: true,
    noCheck: true,
  };
  const { options } = ts.getParsedCommandLineOfConfigFile(
    configFile,
    {},
    { ...ts.sys, readDirectory: () => [] },
  );
  for (const name of OUTPUT_OPTIONS) delete options[name];
  return ts.createProgram([filename], { target: ts.ScriptTarget.ES2021, ...options, ...forBundle });
}

/** Returns the text of a module: compiled, with a source map, if it needs metadata. */
async function readWithMetadata(esbuild, filename) {
  const source = fs.readFileSync(filename, "utf8");
  const configFile =
    filename.endsWith("ts") && source.includes("@") && nearestConfig(path.dirname(filename));
  const needsMetadata =
    configFile && (await hasDecorators(esbuild, filename, source)) && emitsMetadata(configFile);
  if (!needsMetadata) return source;

  const emit = (program) => {
    let output;
    const file = program?.getSourceFile(filename);
    if (file) program.emit(file, (_, text) => (output = text));
    return output;
  };
  const output = emit(programs.get(configFile));
  if (output) return output;
  const program = createProgram(filename, configFile);
  programs.set(configFile, program);
  for (const { fileName } of program.getSourceFiles()) typeSources.add(fileName);
  return emit(program);
}

module.exports = { readWithMetadata, resolveConfig, typeSources };
