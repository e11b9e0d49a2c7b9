// Creates the whole Nest application, without its HTTP server, and calls its lock.
import { NestFactory } from "@nestjs/core";
import { AppModule } from "./src/app.module";
import { RedisLock } from "./src/locks/redis-lock";

const app = await NestFactory.createApplicationContext(AppModule, { logger: ["error"] });
const lock = app.get(RedisLock);

export async function hold(key: string, job: () => Promise<void>) {
  await lock.withLock(key, job);
}
