// Opens the program's pages in headless Chromium. run.sh sets the environment.
"use strict";
const assert = require("node:assert/strict");
const { spawnSync } = require("node:child_process");
const fs = require("node:fs");
const { after, before, describe, it } = require("node:test");
const { pathToFileURL } = require("node:url");
const launch = require("./launch.js");

const SCREEN = { width: 1366, height: 768 };
const HOSTILE = "</script>\"'><img src=x onerror=alert(1)>{{body}}";
const PAUSE = "run/gc-pause-sim-seed-1.html";
const REDLOCK = "run/redlock-clock-step-sim-seed-1.html";
const FAILOVER = "run/failover-loses-lock-sim-seed-1.html";
const TRACE = "run/slow-reply-sim-seed-1.trace.html";
const CROWD = "crowd/crowd-sim-seed-1.html";
const SPLIT = "split/split-sim-seed-1.html";
const INDEX = "both/index.html";
const SEARCH = "race/test/index.html";
let browser;

function holdfast(command, exitCode = 0) {
  const result = spawnSync(process.env.HOLDFAST, command.split(" "), { encoding: "utf8" });
  assert.equal(result.status, exitCode, result.stdout + result.stderr);
}

function writeReports() {
  fs.rmSync("out", { recursive: true, force: true });
  fs.mkdirSync("out");
  process.chdir("out");
  const scenario = (name, fields) => fs.writeFileSync(`${name}.json`, JSON.stringify({
    holdfast: 1, name, description: HOSTILE, worlds: ["sim"], servers: { n1: {} }, lock: { ttl: "1s" }, ...fields,
  }));
  const turn = (key, work) => [{ acquire: key, wait: "1h" }, { work }, { release: key }];
  scenario("unmet", { clients: { A: turn(HOSTILE, "3s"), B: turn(HOSTILE, "3s") }, lock: { ttl: "1s", watchdog: false } });
  scenario("big", { clients: { w: { count: 30, steps: [{ repeat: 30, steps: turn("k", "5ms") }] } }, until: "1h" });
  holdfast("run gc-pause redlock-clock-step failover-loses-lock slow-reply --seeds 1 --explain --trace --out run");
  holdfast("run gc-pause acquire-reply-lost unmet.json --world both --seeds 1 --trace --out both", 1);
  const write = [{ acquire: "k", wait: "1h" }, { work: "50ms" }, { write: "ledger" }, { release: "k" }];
  scenario("crowd", {
    servers: { n1: {}, n2: {}, n3: {}, n4: {}, n5: {} },
    guarded: { ledger: { fencing: false } },
    lock: { algorithm: "redlock", ttl: "1s", watchdog: false },
    clients: {
      "payment-reconciliation-cron": write,
      "payment-reconciliation-worker": { count: 20, steps: [{ sleep: "900ms" }, ...write] },
    },
    faults: [{ pause: "payment-reconciliation-cron", at: "10ms", for: "2s" }],
  });
  scenario("race", { lock: { protocol: "get-then-del", ttl: "2s" } });
  holdfast("test race.json --out race", 1);
  scenario("brief", {
    servers: { n1: { sentinels: 3, down_after: "1s" }, n1r: { replica_of: "n1" } },
    lock: { ttl: "30s" },
    clients: { A: turn("k", "15s"), B: [{ sleep: "2s" }, ...turn("k", "1ms")] },
    faults: [{ partition: ["n1", "n1r"], at: "0s" }, { crash: "n1", at: "2s" }],
    expect: "two holders",
  });
  fs.copyFileSync(`${__dirname}/../../fixtures/scenarios/incidents/jepsen-split.json`, "split.json");
  holdfast("run split.json --seeds 1 --out split");
  holdfast("run brief.json --seeds 1 --out brief");
  holdfast("run crowd.json --seeds 1 --explain --out crowd", 1);
  holdfast("run redlock sentinel --seeds 1 --out topologies");
  holdfast("run big.json --seeds 1 --trace --out big");
  holdfast("test bare-del --budget 20runs --out . --save-in .", 1);
  holdfast("sweep gc-pause --vary lock.ttl=5s,10s --seeds 5 --out sweep");
  fs.writeFileSync("plain.json", JSON.stringify({ servers: { n1: {} }, lock: { protocol: "set-nx-px" } }));
  holdfast("test plain.json --out table");
}

// Runs `check` on a page. Fails on any script error, dialog, or request for something but a page.
async function visit(file, check, options = {}) {
  const page = await browser.newPage({ viewport: SCREEN, ...options });
  const problems = [];
  page.on("pageerror", (error) => problems.push(error.message));
  page.on("console", (message) => problems.push(message.text()));
  page.on("dialog", (dialog) => problems.push("dialog") && dialog.dismiss());
  page.on("request", (request) => /^file:.*\.html(\?index)?(#|$)/.test(request.url()) || problems.push(request.url()));
  try {
    await page.goto(`${pathToFileURL(".")}/${file}`);
    await check(page);
  } finally {
    await page.close();
  }
  assert.equal(problems.join("\n"), "");
}

const box = (page, selector) => page.locator(selector).first().boundingBox();
const texts = (page, selector) => page.locator(`${selector}:visible`).allTextContents();
const near = (actual, expected) => assert.ok(Math.abs(actual - expected) < 2, `${actual} is not near ${expected}`);
const waitUntilOnScreen = (page, selector) => page.waitForFunction((wanted) => {
  const { top, bottom } = document.querySelector(wanted)?.getBoundingClientRect() ?? {};
  return top >= 0 && top < bottom && bottom <= innerHeight;
}, selector);

// Returns the time in seconds that the axis labels assign to a pixel.
async function timeAt(page, x) {
  const [[t0, x0], [t1, x1]] = await page.$$eval(".tick", (ticks) =>
    ticks.map((tick) => [parseFloat(tick.textContent), tick.getBoundingClientRect().x]));
  return t0 + (t1 - t0) * (x - x0) / (x1 - x0);
}

describe("HTML reports", () => {
  before(async () => {
    writeReports();
    browser = await launch();
  });
  after(() => browser?.close());

  it("the harness detects script errors and external requests", async () => {
    for (const markup of ["<script>planted()</script>", "<img src='http://127.0.0.1:1/planted'>"]) {
      fs.writeFileSync("broken.html", fs.readFileSync(INDEX) + markup);
      await assert.rejects(visit("broken.html", () => {}), /planted/);
    }
  });

  for (const file of [PAUSE, TRACE, INDEX, "both/gc-pause-live-seed-1.trace.html", "big/big-sim-seed-1.trace.html",
    "test/index.html", "sweep/sweep.html", "table/test/index.html", "table/test/plain.client-crash.html"]) {
    it(`${file} is small, follows dark mode, has no dead link and fits 800 pixels`, () => visit(file, async (page) => {
      assert.ok(fs.statSync(file).size < 2e6);
      const isBright = () => page.$eval(".card:not(li)", (card) => ["backgroundColor", "color"]
        .map((property) => getComputedStyle(card)[property].match(/\d+/)[0] > 128));
      assert.deepEqual(await isBright(), [true, false]);
      await page.emulateMedia({ colorScheme: "dark" });
      assert.deepEqual(await isBright(), [false, true]);
      const links = await page.$$eval("a[href]", (all) =>
        all.filter((a) => !document.getElementById(a.hash.slice(1))).map((a) => a.href));
      assert.deepEqual(links.filter((link) => link.includes("#") || !fs.existsSync(new URL(link))), []);
      assert.equal(await page.evaluate("document.documentElement.scrollWidth"), 800);
    }, { viewport: { width: 800, height: 900 } }));
  }

  for (const javaScriptEnabled of [true, false]) {
    for (const file of [PAUSE, REDLOCK, CROWD]) {
      it(`the first screen of ${file} is complete (scripts: ${javaScriptEnabled})`, () => visit(file, async (page) => {
        for (const part of ["h1", "#timeline", ".overlap", ".tick i", "#causes", "#fixes", "#fixes li"]) {
          const { y, height, width } = await box(page, part);
          assert.ok(width > 10 && y + height <= SCREEN.height, part);
        }
        assert.equal(await page.isVisible("#zoom-in"), javaScriptEnabled);
      }, { javaScriptEnabled }));
    }
  }

  it("among many clients, both holders and their writes can be identified", () => visit(CROWD, async (page) => {
    assert.deepEqual(await page.$$eval(".name.client b", (names) =>
      names.map((name) => name.scrollWidth <= name.clientWidth && name.scrollHeight < name.clientHeight + 5)), [true, true]);
    assert.deepEqual(await texts(page, ".access.c1 b"), ["1001 stale"]);
    assert.equal((await texts(page, ".access.c2 b")).length, 1);
  }));

  for (const width of [SCREEN.width, 390]) it(`no two labels collide with five nodes or with Sentinels (${width} pixels)`, async () => {
    const files = fs.readdirSync("topologies").filter((file) => /seed-1.*html$/.test(file));
    assert.ok(files.length > 8);
    for (const file of [CROWD, SPLIT, PAUSE, ...files.map((name) => `topologies/${name}`)]) {
      await visit(file, async (page) => assert.deepEqual(await page.$$eval(".lanes a > :is(b, i)", (nodes) => {
        const labels = nodes.filter((node) => node.checkVisibility({ visibilityProperty: true })).map((node) => {
          const text = document.createRange();
          text.selectNodeContents(node);
          return { text: node.textContent, box: text.getBoundingClientRect() };
        });
        const covers = (a, b) => Math.min(a.right - b.left, b.right - a.left, a.bottom - b.top, b.bottom - a.top) > 1;
        return labels.flatMap((a, i) => labels.slice(i + 1).filter((b) => covers(a.box, b.box)).map((b) => `${a.text} / ${b.text}`));
      }), [], file), { viewport: { ...SCREEN, width } });
    }
  });

  it("Sentinels have lanes only if they are among the causes", async () => {
    await visit("topologies/sentinel-zombie-master-sim-seed-1.html", async (page) => {
      assert.equal((await texts(page, ".name small")).filter((text) => text === "Sentinel").length, 3);
      assert.deepEqual(await texts(page, ".partition b"), Array(3).fill("cut off from A"));
    });
    await visit(FAILOVER, async (page) => assert.ok(!(await texts(page, ".name small")).includes("Sentinel")));
  });

  for (const width of [SCREEN.width, 390]) {
    const options = { viewport: { ...SCREEN, width } };
    const assertFits = async (page) => assert.equal(await page.evaluate("document.documentElement.scrollWidth"), width);

    it(`a search leads with its bug, and folds the rest (${width} pixels)`, () => visit(SEARCH, async (page) => {
      assert.deepEqual(await texts(page, "details[open] > summary b"), ["deleted-by-non-owner causes two holders"]);
      assert.match((await texts(page, "details"))[0], /A: release job.*DEL job -> 1; deleted/s);
      await page.click("#limits > summary");
      assert.ok((await texts(page, "#limits .finding")).length > 3);
      await page.click("#coverage > summary");
      await assertFits(page);
    }, options));

    it(`a finding shows its whole call and its fault (${width} pixels)`, () => visit(SEARCH, async (page) => {
      await page.click(".leading a");
      await page.waitForSelector(".zoomable");
      assert.deepEqual((await texts(page, ".arrows b")).map((text) => text.slice(0, 3)), ["GET", "DEL"]);
      const [label, sender] = [await box(page, ".faulty b"), await box(page, ".lane.c1")];
      assert.ok(label.y > sender.y - 1 && label.y + label.height < sender.y + sender.height + 1);
      assert.match((await texts(page, ".fault b"))[0], /^F1: (pause|delay)$/);
      assert.equal(await page.locator(".lane:not(:has(a)), #fixes:not(:has(li))").count(), 0);
      await assertFits(page);
    }, options));

    it(`a failover shows Sentinel's decision and a brief holder (${width} pixels)`, () => visit("brief/brief-sim-seed-1.html", async (page) => {
      assert.deepEqual(await texts(page, ".name[title^=Sentinels] + .lane b"), ["announce n1r as master"]);
      assert.ok((await box(page, ".c2 .section")).width >= 10);
      assert.equal(await page.locator("#run").count(), 0);
      await assertFits(page);
    }, options));
  }

  it("the index stacks its cells on a phone", () => visit(INDEX, async (page) => {
    assert.equal(await page.evaluate("document.documentElement.scrollWidth"), 390);
    assert.deepEqual(await page.$$eval("td", (all) => all.filter((cell) => cell.scrollWidth > cell.clientWidth).length), 0);
  }, { viewport: { ...SCREEN, width: 390 } }));

  it("a split brain is told in words, and hides its heartbeats", () => visit(SPLIT, async (page) => {
    assert.match(await page.innerText(".story"), /same time.*split cut A off from n3.*What to do.*Holdfast \d.*not tried/s);
    assert.deepEqual((await texts(page, ".name:is(.side, .client, .server) b")).slice(1),
      ["side 1", "A", "n1", "n2", "side 2", "B", "n3", "n4", "n5"]);
    assert.equal(await page.locator(".role-bar.master").count(), 2);
    assert.doesNotMatch((await texts(page, ".arrows > a")).join(), /PING|ROLE|SUBSCRIBE/);
  }));

  it("steps within one millisecond are drawn apart", () => visit(SEARCH, async (page) => {
    await page.click(".leading a");
    await page.waitForSelector(".zoomable");
    const steps = await page.$$eval(".lane .cause", (all) => all.map((a) => [a.dataset.ns, Math.round(a.getBoundingClientRect().x)]));
    assert.equal(new Set(steps.map(([, x]) => x)).size, new Set(steps.map(([time]) => time)).size);
    assert.ok(await page.locator(".ruler .stretch").count() > 0);
  }));

  it("the button copies the finding", () => visit("both/gc-pause-sim-seed-1.html", async (page) => {
    await page.click("#copy");
    await page.waitForSelector("text=Copied");
    assert.match(await page.evaluate("navigator.clipboard.readText()"), /```mermaid.*confirmed.*holdfast run gc-pause /s);
  }, { permissions: ["clipboard-read", "clipboard-write"] }));

  it("Mermaid parses every diagram, also with hostile names", async () => {
    const reports = ["run", "both", "split", "crowd", "topologies", "race/test"].map((name) => fs.readFileSync(`${name}/report.md`));
    const diagrams = [...reports.join().matchAll(/```mermaid\n(.*?)```/gs)].map((match) => match[1]);
    assert.ok(diagrams.length > 15);
    const page = await browser.newPage();
    await page.addScriptTag({ path: require.resolve("@mermaid-js/tiny/dist/mermaid.tiny.js") });
    const parse = (diagram) => page.evaluate((text) => mermaid.parse(text), diagram);
    for (const diagram of diagrams) assert.equal((await parse(diagram)).diagramType, "sequence", diagram);
    await assert.rejects(parse(`${diagrams[0]}  c1->>c2: a; b`));
  });

  it("a live run shows its commands", () => visit("both/gc-pause-live-seed-1.html", async (page) => {
    await page.check("#all-messages");
    assert.ok(await page.locator(".routine[aria-label^='A to n1: EVAL']").count() > 0);
    assert.ok(await page.locator(".routine:visible").count() > 3);
  }));

  it("the wheel zooms at the pointer, dragging pans, and Reset undoes both", () => visit(PAUSE, async (page) => {
    const start = await box(page, ".overlap");
    await page.mouse.move(Math.round(start.x), start.y + 5);
    await page.mouse.wheel(0, -200);
    await page.waitForSelector(".zoomed");
    const zoomed = await box(page, ".overlap");
    assert.ok(zoomed.width > 1.2 * start.width);
    near(zoomed.x, start.x);
    await page.mouse.down();
    await page.mouse.move(Math.round(start.x) + 60, start.y + 5);
    await page.mouse.up();
    near((await box(page, ".overlap")).x, zoomed.x + 60);
    await page.click("#zoom-reset");
    assert.deepEqual(await box(page, ".overlap"), start);
  }));

  it("a deep zoom stays true to the axis and reveals routine messages", () => visit(PAUSE, async (page) => {
    assert.equal(await page.locator(".routine:visible").count(), 0);
    await page.click("#zoom-in");
    for (let i = 0; i < 10; i++) await page.press(".lanes", "+");
    const recorded = parseInt(await page.getAttribute(".overlap", "data-ns")) / 1e9;
    assert.ok(Math.abs(await timeAt(page, (await box(page, ".overlap")).x) - recorded) < 1e-5);
    assert.ok(await page.locator(".routine:visible").count() >= 2);
  }));

  it("hovering shows details, and hostile names stay text", () => visit("both/unmet-sim-seed-1.html", async (page) => {
    await page.locator(".lane .section").first().hover({ position: { x: 20, y: 5 } });
    assert.ok((await texts(page, "#tooltip"))[0].includes(`holding ${HOSTILE}`));
    assert.equal(await page.locator("img").count(), 0);
  }));

  it("a cause is highlighted by its anchor or by a click", () => visit(`${PAUSE}#cause-2`, async (page) => {
    assert.deepEqual(await texts(page, ".cause.selected"), ["2"]);
    for (let i = 0; i < 4; i++) await page.click("#zoom-in");
    await page.click("#cause-1 span");
    assert.deepEqual(await texts(page, ".cause.selected"), ["1"]);
    assert.ok(await page.isVisible(".c1 .section.selected"));
    await waitUntilOnScreen(page, "#timeline");
  }));

  it("arrows connect the lanes of lost replication and delayed replies", async () => {
    await visit(FAILOVER, async (page) => {
      const arrow = await box(page, ".lost[aria-label^='n1 to n1r: SET']");
      const replica = await box(page, ".name[title^=n1r]");
      near(arrow.y + arrow.height, replica.y + replica.height / 2);
      near(arrow.height, replica.height);
    });
    await visit(TRACE, async (page) => {
      assert.match((await texts(page, ".arrows .delayed"))[0], /reply took 20\d/);
      await page.check("#all-messages");
      assert.ok(await page.locator(".routine:visible").count() > 10);
    });
  });

  it("events can be filtered, and an anchor reveals a hidden event", () => visit(PAUSE, async (page) => {
    await page.click("#events > summary");
    await page.selectOption("#filter select", { label: "B" });
    await page.fill("[type=search]", "ACQUIRE_returned");
    assert.deepEqual(await texts(page, "#events td:nth-child(3)"), ["B"]);
    await page.click("#cause-1 .time");
    await waitUntilOnScreen(page, "tr:target");
    await page.check("[value=cause]");
    assert.equal((await texts(page, "tr[data-tags]")).length, await page.locator("#causes li").count());
  }));

  it("the index lists failures first, pairs the worlds and filters", () => visit(INDEX, async (page) => {
    const names = () => texts(page, "td > b");
    assert.deepEqual(await names(), ["unmet", "acquire-reply-lost", "gc-pause"]);
    await page.selectOption("[aria-label=Topic]", { label: "pauses" });
    assert.deepEqual(await texts(page, "th"), ["scenario", "simulated", "live", "pauses"]);
    assert.deepEqual(await texts(page, ".badge"), ["data damaged", "data damaged"]);
    await page.selectOption("[aria-label=Topic]", "");
    await page.selectOption("[aria-label=Result]", "safe");
    assert.deepEqual(await names(), ["acquire-reply-lost"]);
    await page.selectOption("[aria-label=Result]", "");
    await page.fill("[type=search]", "onerror");
    assert.deepEqual(await names(), ["unmet"]);
  }));

  it("the filter of the index still applies on the way back", () => visit(INDEX, async (page) => {
    await page.fill("[type=search]", "gc-pause");
    await page.locator(".links a:visible").first().click();
    await page.goBack();
    await page.waitForFunction("document.querySelector('#filter output').value === '1 of 3'");
    assert.deepEqual(await texts(page, "td > b"), ["gc-pause"]);
  }));

  it("a page links to the index only if that has opened it", async () => {
    await visit(TRACE, async (page) => assert.equal(await page.locator("a[href]:not([href^='#'])").count(), 0));
    await visit(INDEX, async (page) => {
      await page.locator(".links a").first().click();
      await page.click("text=All results");
      await page.waitForSelector(".results");
    });
  });

  it("a printed page has no closed section", () => visit(PAUSE, async (page) => {
    await page.click("#invariants > summary");
    await page.emulateMedia({ media: "print" });
    assert.deepEqual(await texts(page, "details > summary"), ["Checks"]);
  }));

  it("a swipe over the timeline scrolls a phone's page", () => visit(PAUSE, async (page) => {
    const { x, y, width, height } = await box(page, ".lanes");
    const session = await page.context().newCDPSession(page);
    const touch = (type, ...tops) =>
      session.send("Input.dispatchTouchEvent", { type, touchPoints: tops.map((top) => ({ x: x + width / 2, y: top })) });
    await touch("touchStart", y + height / 2);
    for (let moved = 20; moved <= 120; moved += 20) await touch("touchMove", y + height / 2 - moved);
    await touch("touchEnd");
    await page.waitForFunction("scrollY > 50");
  }, { viewport: { width: 390, height: 844 }, hasTouch: true, isMobile: true }));

  it("a later run removes a trace", () => {
    fs.cpSync("run", "again", { recursive: true });
    holdfast("run gc-pause --seeds 1 --out again");
    assert.deepEqual(fs.readdirSync("again").filter((file) => file.includes("trace")), []);
  });
});
