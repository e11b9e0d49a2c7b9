// Starts the installed Chromium, which CHROMIUM can name, without any traffic of its own.
"use strict";
const { execSync } = require("node:child_process");
const { chromium } = require("playwright-core");

module.exports = () => chromium.launch({
  executablePath: process.env.CHROMIUM ?? execSync("command -v chromium", { encoding: "utf8" }).trim(),
  args: ["--disable-gpu", "--disable-quic", "--no-first-run", "--disable-background-networking",
    "--disable-component-update", "--disable-sync"],
});
