// Prints a driver and the ES and TypeScript modules that it imports as one CommonJS module.
// That returns a promise, because a module may have a top-level await.
// Node.js itself does not run TypeScript, and ignores NODE_PATH in an ES module.
// After a success, writes the paths of all inputs to the file of the second argument, if given.
"use strict";

const fs = require("node:fs");
const path = require("node:path");
const { pathToFileURL } = require("node:url");
const { readWithMetadata, typeSources } = require("./decorators");
const { addImport, inputs } = require("./inputs");
const { needsConversion } = require("./source");

const [driverFile, inputsFile] = process.argv.slice(2);

/** Returns true if the module refers to a variable `name` that it does not declare itself. */
async function usesGlobal(esbuild, filename, source, name) {
  if (!source.includes(name)) return false;
  const marker = "__holdfastGlobal";
  const options = {
    loader: filename.endsWith("ts") ? "ts" : "js",
    define: { [name]: marker },
    tsconfigRaw: { compilerOptions: { experimentalDecorators: true } },
  };
  // The build itself reports a syntax error, with the file's name.
  const { code } = await esbuild.transform(source, options).catch(() => ({ code: "" }));
  return code.includes(marker);
}

function setup(build) {
  // CommonJS files stay outside the bundle, because they may read files next to them. A function
  // cannot have an import statement, so each is imported through a module that requires it.
  build.onResolve(
    { filter: /./ },
    async ({ path: name, kind, resolveDir, namespace, pluginData: nested }) => {
      if (nested) return undefined;
      if (namespace === "required") return { path: name, external: true };
      const found = await build.resolve(name, { kind, resolveDir, pluginData: true });
      if (inputsFile && !found.external) addImport(name, resolveDir, found.path);
      // A missing package is an error only if the code comes to load it, as in Node.js itself.
      if (!found.path && kind !== "import-statement") return { path: name, external: true };
      if (!found.path || (!found.external && needsConversion(found.path))) return undefined;
      if (kind !== "import-statement") return { path: found.path, external: true };
      return { path: found.path, namespace: "required" };
    },
  );
  build.onLoad({ filter: /./, namespace: "required" }, ({ path: name }) => ({
    contents: `module.exports = require(${JSON.stringify(name)});`,
  }));

  // Each bundled file keeps its own location.
  build.onLoad({ filter: /\.[cm]?[jt]s$/ }, async ({ path: filename }) => {
    const meta = { url: pathToFileURL(filename), filename, dirname: path.dirname(filename) };
    const source = await readWithMetadata(build.esbuild, filename);
    let prefix = `const __importMeta = ${JSON.stringify(meta)};`;
    for (const name of ["dirname", "filename"]) {
      if (await usesGlobal(build.esbuild, filename, source, `__${name}`)) {
        prefix += `const __${name} = __importMeta.${name};`;
      }
    }
    const contents = source
      .replace(/(?<!["'`])\bimport\.meta\b/g, "__importMeta")
      .replace(/^(#!.*)?/, () => prefix);
    return { contents, loader: "default" };
  });
}

async function bundle(file) {
  // The project may have its own esbuild, as those that use vitest or tsx do.
  const nodePaths = process.env.NODE_PATH.split(path.delimiter);
  const esbuild = require.resolve("esbuild", { paths: [path.dirname(file), ...nodePaths] });
  const { outputFiles } = await require(esbuild).build({
    stdin: {
      contents: `import * as driver from ${JSON.stringify(file)}; __driverModule.exports = driver;`,
      resolveDir: path.dirname(file),
    },
    outfile: `${file}.js`,
    sourcemap: "external",
    sourcesContent: false,
    bundle: true,
    write: false,
    format: "esm",
    platform: "node",
    target: `node${process.versions.node}`,
    supported: { "dynamic-import": false },
    conditions: [], // Node.js does not know the condition "module".
    nodePaths,
    keepNames: true,
    banner: { js: '"use strict"; return (async (__driverModule) => {' },
    footer: { js: "})(module);" },
    logLevel: "silent",
    plugins: [{ name: "holdfast", setup }],
  });
  const textOf = (suffix) => outputFiles.find((output) => output.path.endsWith(suffix)).text;
  return { source: textOf(".js"), map: textOf(".map") };
}

function writeInputs() {
  addImport("esbuild", path.dirname(driverFile), "");
  const compilers = Object.keys(require.cache);
  fs.writeFileSync(inputsFile, [...inputs, ...typeSources, ...compilers].join("\0"));
}

bundle(driverFile).then(
  (result) => {
    process.stdout.write(JSON.stringify(result));
    if (inputsFile) writeInputs();
  },
  ({ message, code, errors }) => {
    const ofPlugin = errors?.[0].detail;
    const text = (ofPlugin?.message ?? message).replace(/^(Build|Transform) failed.*\n/, "");
    process.stdout.write(JSON.stringify({ error: { message: text, code } }));
  },
);
