// Prints a driver and the ES and TypeScript modules that it imports as one CommonJS module.
// Node.js itself does not run TypeScript, and ignores NODE_PATH in an ES module.
"use strict";

const fs = require("node:fs");
const path = require("node:path");
const { pathToFileURL } = require("node:url");
const { needsConversion } = require("./source");

function setup(build) {
  // CommonJS files stay outside the bundle, because they may read files next to them.
  build.onResolve({ filter: /./ }, async ({ path: name, kind, resolveDir, pluginData: nested }) => {
    if (nested) return undefined;
    const found = await build.resolve(name, { kind, resolveDir, pluginData: true });
    if (!found.path || found.external || needsConversion(found.path)) return undefined;
    return { path: found.path, external: true };
  });
  // Each bundled file keeps its own location.
  build.onLoad({ filter: /\.[cm]?[jt]s$/ }, ({ path: filename }) => {
    const meta = { url: pathToFileURL(filename), filename, dirname: path.dirname(filename) };
    const contents = fs
      .readFileSync(filename, "utf8")
      .replace(/(?<!["'`])\bimport\.meta\b/g, "__importMeta")
      .replace(/^(#!.*)?/, () => `const __importMeta = ${JSON.stringify(meta)};`);
    return { contents, loader: "default" };
  });
}

async function bundle(file) {
  // The project may have its own esbuild, as those that use vitest or tsx do.
  const esbuild = require.resolve("esbuild", { paths: [path.dirname(file), __dirname] });
  const { outputFiles } = await require(esbuild).build({
    entryPoints: [file],
    outfile: `${file}.js`,
    sourcemap: "external",
    sourcesContent: false,
    bundle: true,
    write: false,
    format: "cjs",
    platform: "node",
    target: `node${process.versions.node}`,
    supported: { "dynamic-import": false },
    conditions: [], // Node.js does not know the condition "module".
    nodePaths: process.env.NODE_PATH.split(path.delimiter),
    keepNames: true,
    banner: { js: '"use strict";' },
    logLevel: "silent",
    plugins: [{ name: "holdfast", setup }],
  });
  const textOf = (suffix) => outputFiles.find((output) => output.path.endsWith(suffix)).text;
  return { source: textOf(".js"), map: textOf(".map") };
}

bundle(process.argv[2]).then(
  (result) => process.stdout.write(JSON.stringify(result)),
  ({ message, code }) => {
    const text = message
      .replace(/^Build failed.*\n/, "")
      .replace(/Top-level await.*/, "top-level await is not supported; move it into connect()");
    process.stdout.write(JSON.stringify({ error: { message: text, code } }));
  },
);
