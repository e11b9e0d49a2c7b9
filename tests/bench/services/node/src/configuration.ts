export const configuration = () => ({
  port: 3000,
  databaseUrl: process.env.DATABASE_URL,
  lock: { url: process.env.REDIS_URL, ttlMs: 10_000, waitMs: 10_000 },
});
