// Tests the handshake and the calls, which both worlds share.
"use strict";

const assert = require("node:assert/strict");
const { once } = require("node:events");
const { test } = require("node:test");
const { DriverProcess, driverSource } = require("./driver_process");

async function startLive(t, acquire) {
  const driver = new DriverProcess(t, driverSource(acquire));
  await driver.hello({ world: "live" });
  assert.deepEqual(await driver.request({ type: "start" }), { type: "started" });
  return driver;
}

test("hello reports the real name and version of an aliased package", async (t) => {
  const driver = new DriverProcess(t, driverSource(null, { packages: ["redlock-5"] }));
  assert.deepEqual((await driver.hello()).versions, { redlock: "5.0.0-beta.2" });
});

for (const config of [
  { node_count: 3 },
  { watchdog: true },
  { sentinel: true },
  { options: { timeout: "1s" } },
]) {
  test(`${JSON.stringify(config)} is rejected instead of ignored`, async (t) => {
    const driver = new DriverProcess(t, driverSource(null, { options: { timeout: "number" } }));
    assert.equal((await driver.hello(config)).type, "unsupported");
  });
}

for (const [source, expected] of [
  ["require('./missing')", /Cannot find module.*install/],
  ["export const x = await 1", /driver.js:1.*move it into connect/],
  ["import './missing'", /Could not resolve/],
  ["exports.x = 1", /must export/],
]) {
  test(`a driver that cannot be loaded is an error: ${source}`, async (t) => {
    const { type, message } = await new DriverProcess(t, source).hello();
    assert.equal(type, "error");
    assert.match(message, expected);
  });
}

const PROJECT = {
  "package.json": '{ "type": "module" }',
  "src/typed.ts":
    "let n: number = 0; export default () => ++n; export const { url } = import.meta;",
  "src/common.cjs": "let n = 0; module.exports = () => ++n;",
  "node_modules/esm/package.json": '{ "type": "module", "exports": { "import": "./main.js" } }',
  "node_modules/esm/main.js": "let n = 0; export default () => ++n;",
};

test("ES modules and TypeScript work in both worlds, with new state in each run", async (t) => {
  const source = `import typed, { url } from "./src/typed.js";
    import common from "./src/common.cjs";
    export const describe = () => ({ claim: "none" });
    export const connect = () => async () =>
      ({ token: [typed(), common(), (await import("esm")).default(), url].join(), release() {} });`;
  const expected = /^1,1,1,file:.*src.typed\.ts$/;
  const simulated = new DriverProcess(t, source, PROJECT);
  await simulated.hello();
  for (const seed of [1, 2]) assert.match((await simulated.run(seed)).token, expected);

  const live = new DriverProcess(t, source, PROJECT);
  await live.hello({ world: "live" });
  await live.request({ type: "start" });
  assert.match((await live.request({ type: "acquire", id: 1 })).token, expected);
});

test("a CommonJS driver runs live in a project of ES modules, also with an import", async (t) => {
  for (const first of ["", "import 'esm';"]) {
    const driver = new DriverProcess(t, first + driverSource(null), PROJECT);
    assert.equal((await driver.hello({ world: "live" })).type, "hello");
  }
});

test("a deadline is exact within a millisecond, and extend moves it", async (t) => {
  const acquire = () => {
    let deadline = Date.now() + 100;
    return {
      expiresAt: () => deadline,
      extend: (ms) => (deadline = Date.now() + ms),
      release() {},
    };
  };
  const driver = new DriverProcess(t, driverSource(acquire));
  await driver.hello();
  assert.equal((await driver.acquire())[0].valid_ms, 100);
  const [extended] = await driver.step({ type: "extend", lock: 1, ttl_ms: 500, now: 750 });
  assert.equal(extended.valid_ms, 499.25);
});

test("a loss during the acquire is sent after its return", async (t) => {
  const driver = await startLive(t, ({ onLost }) => {
    onLost();
    return { release() {} };
  });
  assert.equal((await driver.request({ type: "acquire", id: 4 })).ok, true);
  assert.deepEqual(await driver.receive(), { type: "lost", lock: 4 });
});

test("a missing held() gives no result, and an exception fails the call", async (t) => {
  const driver = await startLive(t, () => ({ release: () => Promise.reject(new Error("gone")) }));
  await driver.request({ type: "acquire", id: 1 });
  assert.deepEqual(await driver.request({ type: "held", id: 2, lock: 1 }), {
    type: "return",
    id: 2,
  });
  const { ok, error } = await driver.request({ type: "release", id: 3, lock: 1 });
  assert.deepEqual([ok, error], [false, "Error: gone"]);
});

for (const [acquire, type] of [
  ["() => true", "error"],
  ["() => misspelled()", "error"],
  ["() => new Promise(() => Promise.reject(new Error()))", "crash"],
]) {
  test(`the acquire ${acquire} is reported as ${type}`, async (t) => {
    const driver = await startLive(t, acquire);
    assert.equal((await driver.request({ type: "acquire", id: 1 })).type, type);
  });
}

for (const world of ["sim", "live"]) {
  test(`a ${world} driver with a timer exits when the channel closes`, async (t) => {
    const driver = new DriverProcess(t, `setInterval(() => {}, 100); ${driverSource(null)}`);
    await driver.hello({ world });
    driver.child.stdio[3].end();
    assert.deepEqual(await once(driver.child, "exit"), [0, null]);
  });
}

for (const [error, expected] of [
  ["new Error('ECONNREFUSED')", "idle"],
  ["new TypeError('x is not a function')", "error"],
]) {
  test(`a connect() that rejects with ${error} is not a library crash`, async (t) => {
    const connected = `calls++ ? () => ({ release() {} }) : Promise.reject(${error})`;
    const driver = new DriverProcess(t, `let calls = 0; ${driverSource(connected)}`);
    await driver.hello();
    assert.equal((await driver.step({ type: "start" })).at(-1).type, expected);
    if (expected === "idle") assert.ok((await driver.step({ type: "acquire", id: 1 }))[0].ok);
  });
}
