// On SIGURG, prints the lines behind the latest write to Redis and to any other server.
//
// Clients write from callbacks, so each promise and timer remembers where it was created, and by
// which other. That changes a run's allocations, so it is done in all runs.
const { createHook, executionAsyncResource } = require("node:async_hooks");
const { writeSync } = require("node:fs");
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

process.on("SIGURG", () => {
  writeSync(2, "\n");
  for (let [server, origin] of Object.entries(latest)) {
    for (; origin; origin = origin.parent) {
      const frames = [...origin.stack.matchAll(/^ +at (?!async)(?:.*\()?(?:file:..)?(\/.*):(\d+):\d+/gm)];
      const own = frames.find(([, file]) => file !== __filename && !file.includes("/node_modules/"));
      if (!own) continue;
      writeSync(2, `Stack\n  File "${server}", line 1\n  File "${own[1]}", line ${own[2]}\n`);
      break;
    }
  }
});
