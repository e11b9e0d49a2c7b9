// read_pages.js FILE...: prints a line of JSON for each page of a run, with what Chromium shows on a desktop and on a phone.
/* global document, innerWidth, requestAnimationFrame */
"use strict";
const { pathToFileURL } = require("node:url");
const launch = require("./launch.js");

const SCREENS = [{ width: 1366, height: 768 }, { width: 390, height: 844 }];

async function readView() {
  await new Promise((done) => { requestAnimationFrame(() => requestAnimationFrame(done)); }); // The timeline follows a resize.
  const isShown = (node) => node.checkVisibility({ visibilityProperty: true });
  const place = (shape, node) => ({
    kind: shape.classList[0], at: parseInt(shape.dataset.ns), x: node.getBoundingClientRect().x, link: shape.hash.slice(1),
  });
  const inLanes = (selector, read) => [...document.querySelectorAll(".lane")]
    .map((lane) => [...lane.querySelectorAll(selector)].filter(isShown).map(read));
  const text = (selector) => document.querySelector(selector).textContent.replaceAll("\xa0", " ");
  return {
    badge: text("header .badge"),
    headline: text("h1"),
    lanes: ["access", "mark", "fault", "cause", "section", "key"].flatMap((kind) => inLanes(`.${kind}`, (one) => place(one, one))),
    labels: inLanes("a > b", (label) => place(label.parentNode, label)),
    ticks: [...document.querySelectorAll(".tick")].filter(isShown).length,
    overflow: document.documentElement.scrollWidth - innerWidth,
  };
}

(async () => {
  const browser = await launch();
  const page = await browser.newPage();
  page.on("pageerror", (error) => { throw error; });
  for (const file of process.argv.slice(2)) {
    await page.goto(pathToFileURL(file).href);
    const views = [];
    for (const screen of SCREENS) {
      await page.setViewportSize(screen);
      views.push(await page.evaluate(readView));
    }
    console.log(JSON.stringify(views));
  }
  await browser.close();
})();
