import { Global, Module } from "@nestjs/common";
import { ConfigService } from "@nestjs/config";
import { LockOptions, RedisLock } from "./redis-lock";

@Global()
@Module({
  providers: [
    {
      provide: RedisLock,
      inject: [ConfigService],
      useFactory: (config: ConfigService) => new RedisLock(config.getOrThrow<LockOptions>("lock")),
    },
  ],
  exports: [RedisLock],
})
export class LocksModule {}
