// Answers `stacks`. A function that awaits has no stack, so the stack is saved when a wait begins.
"use strict";

const { Socket } = require("node:net");
const { promiseHooks } = require("node:v8");

const waits = new Map(); // The stack text of each pending promise that no other promise settles.
let lastWrite = []; // The frames of the last write of the package `redis` to a socket.
const FRAME = /^ +at (?:async )?(?:(.*?) \()?(?:file:\/\/)?(\/.*):(\d+):\d+\)?$/gm;

/** Returns the frames of a stack trace, innermost first, without those of Node.js itself. */
function framesOf(stack) {
  return [...String(stack).matchAll(FRAME)].map(([, name = "", file, line]) => ({
    file,
    line: Number(line),
    function: name.replace(/^Object\.|<anonymous>| \[as .*/g, ""),
  }));
}

const isHosts = ({ file }) => file.startsWith(`${__dirname}/`);
const packageOf = ({ file }) => /.*\/node_modules\/[^/]+/.exec(file)?.[0];

function recordWaits() {
  Error.stackTraceLimit = 50;
  promiseHooks.createHook({
    init(promise, parent) {
      const stack = parent ? "" : String(new Error().stack);
      if (/at (new Promise|\S*withResolvers) /.test(stack)) waits.set(promise, stack);
    },
    settled: (promise) => waits.delete(promise),
  });

  const { write } = Socket.prototype;
  let count = 0; // It tells two writes from the same line apart.
  Socket.prototype.write = function (...values) {
    const [, writer, ...callers] = framesOf(new Error().stack);
    if (writer && packageOf(writer)?.endsWith("/redis")) {
      lastWrite = [{ ...writer, function: `write ${++count}` }, ...callers];
    }
    return write.apply(this, values);
  };
}

function allStacks() {
  const stacks = [...waits.values()].map(framesOf).map((frames) => ({
    in_call: frames.some(({ file }) => file === `${__dirname}/session.js`),
    frames: frames.filter((frame) => !isHosts(frame)),
  }));

  // Before version 4, `redis` makes no promise, so only its write shows the sender.
  const frames = lastWrite.filter((frame) => !isHosts(frame));
  const isWriters = (frame) => frame && packageOf(frame) === packageOf(frames[0]);
  if (!frames.every(isWriters) && !stacks.some((stack) => isWriters(stack.frames[0]))) {
    stacks.push({ in_call: stacks.some((stack) => stack.in_call), frames });
  }
  return stacks;
}

module.exports = { allStacks, framesOf, recordWaits };
