// Hands out coupons under a try-lock. The rows are in MariaDB.
const { randomUUID } = require("node:crypto");
const app = require("fastify")();
const db = require("mysql2/promise").createPool(process.env.DATABASE_URL);
const redis = require("redis").createClient({ url: process.env.REDIS_URL }).on("error", console.error);

const KEY = "lock:coupons";
const RELEASE = "if redis.call('GET', KEYS[1]) == ARGV[1] then return redis.call('DEL', KEYS[1]) end";

async function claim() {
  const [[{ remaining }]] = await db.execute("select remaining from coupons");
  await db.execute("insert into claims (number) values (?)", [remaining]);
  await db.execute("update coupons set remaining = ?", [remaining - 1]);
  return { number: remaining };
}

app.post("/broken", async (_request, reply) => {
  try {
    if (!(await redis.set(KEY, "1", { NX: true, EX: 10 }))) return reply.code(429).send();
    return await claim();
  } finally {
    await redis.del(KEY); // The mistake: this also runs if the try-lock failed.
  }
});

app.post("/fixed", async (_request, reply) => {
  const token = randomUUID();
  if (!(await redis.set(KEY, token, { NX: true, EX: 10 }))) return reply.code(429).send();
  try {
    return await claim();
  } finally {
    await redis.eval(RELEASE, { keys: [KEY], arguments: [token] });
  }
});

redis.connect().then(() => app.listen({ port: 3000, host: "0.0.0.0" }));
