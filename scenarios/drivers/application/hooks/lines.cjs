// On SIGURG, prints the lines behind the latest write to Redis and to any other server.
//
// Clients write from callbacks, so each promise and timer remembers where it was created, and by
// which other. That changes a run's allocations, so it is done in all runs.
const { createHook, executionAsyncResource } = require("node:async_hooks");
const { readFileSync, writeSync } = require("node:fs");
const { Socket } = require("node:net");

const MAX_DEPTH = 10_000; // An endless loop must not keep all of its promises.
const origins = new WeakMap();
const latest = {};

function here() {
  const parent = origins.get(executionAsyncResource());
  const origin = parent?.depth < MAX_DEPTH ? { parent, depth: parent.depth + 1 } : { depth: 0 };
  const usual = Error.stackTraceLimit;
  Error.stackTraceLimit = 20;
  Error.captureStackTrace(origin, here);
  Error.stackTraceLimit = usual;
  return origin;
}
createHook({ init: (_id, _type, _cause, resource) => origins.set(resource, here()) }).enable();

const write = Socket.prototype.write;
Socket.prototype.write = function (data, ...rest) {
  if (!this.server && this.remotePort) {
    const origin = here();
    latest[this.remotePort === 6379 ? "redis" : "other"] = origin;
    if (this._handle) origins.set(this._handle, origin); // The reply continues the same line.
  }
  return write.call(this, data, ...rest);
};

// Returns the place in the source from which a file was compiled, or else the place itself.
function original(file, line, column) {
  const { SourceMap } = require("node:module");
  const { fileURLToPath, pathToFileURL } = require("node:url");
  try {
    const link = [...readFileSync(file, "utf8").matchAll(/^\/\/# sourceMappingURL=(.+)/gm)].at(-1)[1];
    const isInline = link.startsWith("data:");
    const url = new URL(isInline ? "" : link, pathToFileURL(file));
    const map = JSON.parse(isInline ? Buffer.from(link.split(",")[1], "base64") : readFileSync(url));
    const { originalSource, originalLine } = new SourceMap(map).findEntry(line - 1, column - 1);
    const root = map.sourceRoot ? map.sourceRoot.replace(/\/?$/, "/") : "";
    const source = originalSource.replace(/^webpack:\/\/[^/]*/, process.cwd());
    return { file: fileURLToPath(new URL(root + source, url)), line: originalLine + 1 };
  } catch {
    return { file, line }; // It has no usable source map.
  }
}

// Returns the user's frames, from the innermost that was running. Its callers may be awaiting it.
function ownFrames(stack) {
  const isOwn = (file) => file !== __filename && !file.includes("/node_modules/");
  const frames = [...stack.matchAll(/^ +at (async )?(?:.*\()?(?:file:..)?(\/.*):(\d+):(\d+)/gm)]
    .filter(([, , file]) => isOwn(file))
    .map(([, awaits, ...place]) => ({ awaits, ...original(...place) }))
    .filter(({ file }) => isOwn(file));
  return frames[0]?.awaits ? [] : frames;
}

process.on("SIGURG", () => {
  writeSync(2, "\n");
  for (let [server, origin] of Object.entries(latest)) {
    for (; origin; origin = origin.parent) {
      const lines = ownFrames(origin.stack).map(({ file, line }) => `  File "${file}", line ${line}\n`);
      if (lines.length === 0) continue;
      writeSync(2, `Stack\n  File "${server}", line 1\n${lines.join("")}`);
      break;
    }
  }
});
