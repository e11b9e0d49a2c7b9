// Schedules invoices and sends them. BullMQ renews a job's lock from the event loop.
const { Queue, Worker } = require("bullmq");
const { setTimeout: sleep } = require("node:timers/promises");

const connection = { url: process.env.REDIS_URL };
// This stands for synchronous work, such as rendering a large PDF.
const block = (ms) => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);

async function send(job) {
  console.log(`sending invoice ${job.id}`);
  await (process.argv[2] === "blocking" ? block : sleep)(6000);
}

new Queue("invoices", { connection }).upsertJobScheduler("invoice", { every: 15000 });
new Worker("invoices", send, { connection, lockDuration: 2000, stalledInterval: 1000 })
  .on("error", (error) => console.error(error.message));
