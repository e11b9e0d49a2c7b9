// The functions that are passed to simulate() run in the driver process.
"use strict";

const assert = require("node:assert/strict");
const { test } = require("node:test");
const { EPOCH_MS, simulate } = require("./driver_process");

const IDLE = { type: "idle", next: null };
const resultOf = async (t, body) => (await (await simulate(t, body)).run()).token;

test("all clocks and timers use simulated time", async (t) => {
  const times = await resultOf(t, async () => {
    const timers = require("node:timers/promises");
    await timers.setTimeout(1000);
    await timers.scheduler.wait(1000);
    await timers.setInterval(1000).next();
    await require("node:util").promisify(setTimeout)(1000);
    await timers.setTimeout(9000, null, { signal: AbortSignal.timeout(500) }).catch(() => {});
    return [Date.now(), +new Date(), +new Date(7), performance.now(), process.hrtime([1, 6e8])];
  });
  assert.deepEqual(times, [EPOCH_MS + 4500, EPOCH_MS + 4500, 7, 4500, [2, 9e8]]);
});

test("callbacks run in the same order as in Node.js", async (t) => {
  const program = () =>
    new Promise((resolve) => {
      const order = [];
      const storage = new (require("node:async_hooks").AsyncLocalStorage)();
      setTimeout(() => {
        setTimeout(() => resolve(order), 0);
        setImmediate(() => {
          Promise.resolve().then(() => order.push("promise"));
          process.nextTick(() => order.push("tick"));
          clearImmediate(cancelled);
        });
        const cancelled = setImmediate(() => order.push("cancelled"));
        storage.run("context", () => setImmediate(() => order.push(storage.getStore())));
        clearTimeout(Number(setTimeout(() => order.push("cleared"), 0)));
        queueMicrotask(() => order.push("microtask"));
      }, 5);
    });
  assert.deepEqual(await resultOf(t, program), await program());
});

test("an interval fires once after a pause", async (t) => {
  const driver = await simulate(
    t,
    () =>
      new Promise((resolve) => {
        const ticks = [];
        setInterval(() => ticks.push(performance.now()), 100);
        setTimeout(resolve, 900, ticks);
      }),
  );
  await driver.acquire();
  const [result, idle] = await driver.step({ type: "timer", now: 1_050_000 });
  assert.deepEqual([result.token, idle.next], [[1050], 1_150_000]);
});

test("polling with setImmediate lets time pass", async (t) => {
  const elapsed = await resultOf(t, async () => {
    while (performance.now() < 3) await new Promise(setImmediate);
    return performance.now();
  });
  assert.equal(elapsed, 3);
});

test("every random source depends only on the seed", async (t) => {
  const driver = await simulate(t, async () => {
    const crypto = require("node:crypto");
    return [
      Math.random(),
      process.pid,
      crypto.randomUUID(),
      crypto.webcrypto.randomUUID(),
      crypto.randomInt(1e9),
      crypto.randomFillSync(new Uint32Array(2), 1)[1],
      crypto.getRandomValues(new Uint32Array(1))[0],
      (await require("node:util").promisify(crypto.randomBytes)(8)).toString("hex"),
    ];
  });
  const [first, other, again] = [await driver.run(1), await driver.run(2), await driver.run(1)];
  assert.deepEqual(again, first);
  first.token.forEach((value, index) => assert.notEqual(value, other.token[index]));
});

test("a run sees nothing of the previous run", async (t) => {
  const driver = await simulate(t, async () => {
    const places = [exports, require("denque"), globalThis, process.env];
    const leftovers = places.filter((place) => place.used).length + process.listenerCount("SIGHUP");
    places.forEach((place) => (place.used = "yes"));
    process.on("SIGHUP", () => {});
    await require("node:timers/promises").setTimeout(Math.random() * 1000);
    setTimeout(() => process.exit(), 1);
    return leftovers;
  });
  for (const seed of [1, 2, 3, 1, 2]) assert.equal((await driver.run(seed)).token, 0);
});

test("a socket buffers until it connects, carries binary data and reports a reset", async (t) => {
  const driver = await simulate(
    t,
    () =>
      new Promise((resolve) => {
        const events = [];
        const socket = require("node:net").connect(6379, "n1");
        socket.write(Buffer.from([255, 0]));
        socket.setTimeout(10, () => events.push("timeout"));
        socket.on("data", (bytes) => events.push(bytes.toString("hex")));
        socket.on("error", (error) => events.push(error.code));
        socket.on("close", (hadError) => resolve([...events, hadError]));
      }),
  );
  assert.deepEqual(await driver.acquire(), [
    { type: "connect", socket: 1, host: "n1", port: 6379 },
    { type: "idle", next: 10_000 },
  ]);
  const [write] = await driver.step({ type: "connected", socket: 1 });
  assert.deepEqual(write, { type: "write", socket: 1, bytes: "/wA=" });
  const [idle] = await driver.step({ type: "data", socket: 1, bytes: "/wA=", now: 5000 });
  assert.equal(idle.next, 15_000);
  await driver.step({ type: "timer", now: idle.next });
  const [result] = await driver.step({ type: "closed", socket: 1, reason: "reset" });
  assert.deepEqual(result.token, ["ff00", "timeout", "ECONNRESET", true]);
});

test("end() writes its data before it closes the socket", async (t) => {
  const driver = await simulate(t, () =>
    require("node:events").once(require("node:net").connect(6379).end("x"), "close"),
  );
  await driver.acquire();
  const types = (await driver.step({ type: "connected", socket: 1 })).map(({ type }) => type);
  assert.deepEqual(types, ["write", "close", "return", "idle"]);
});

test("logging and reading a file are allowed", async (t) => {
  const source = await resultOf(t, () => {
    console.log("out");
    console.error("error");
    return require("node:fs/promises").readFile(__filename, "utf8");
  });
  assert.match(source, /exports.describe/);
});

for (const [name, body] of Object.entries({
  "an unhandled rejection": () => new Promise(() => Promise.reject(new Error("boom"))),
  "an uncaught exception": () => new Promise(() => setImmediate(JSON.parse, "{")),
  "process.exit": () => process.exit(1),
})) {
  test(`${name} is a crash, and the process stays usable`, async (t) => {
    const driver = await simulate(t, body);
    for (const seed of [1, 2]) {
      const [crash, ...rest] = await driver.acquire(seed);
      assert.deepEqual([crash.type, rest], ["crash", [IDLE]]);
      assert.deepEqual(await driver.step({ type: "stop" }), [IDLE]);
    }
  });
}

for (const [expected, body] of Object.entries({
  "tls.connect": () => require("node:tls").connect(6379),
  "only TCP": () => require("node:net").connect("/tmp/redis.sock"),
  FSREQPROMISE: () => require("node:fs/promises").stat(__filename),
  UDPWRAP: () => require("node:dgram").createSocket("udp4"),
  "fs.writeFileSync": () => require("node:fs").writeFileSync(__filename, ""),
  "child_process.execSync": () => require("node:child_process").execSync("true"),
  "dynamic import": () => import("node:os"),
  "reading /dev/urandom": () => require("node:fs").openSync("/dev/urandom"),
  "reading /proc/uptime": () => require("node:fs").readFileSync("/proc/uptime", "utf8"),
  "process.kill": () => process.kill(process.pid, 0),
  "busy wait": () => {
    while (performance.now() < 1);
  },
})) {
  test(`leaving the simulation is an error: ${expected}`, async (t) => {
    const { type, message } = await (await simulate(t, body)).run();
    assert.equal(type, "error");
    assert.match(message, new RegExp(expected));
  });
}
