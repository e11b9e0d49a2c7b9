import { Module } from "@nestjs/common";
import { ConfigModule, ConfigService } from "@nestjs/config";
import { TypeOrmModule } from "@nestjs/typeorm";
import { configuration } from "./configuration";
import { LocksModule } from "./locks/locks.module";
import { SampleModule } from "./sample/sample.module";

@Module({
  imports: [
    ConfigModule.forRoot({ isGlobal: true, load: [configuration] }),
    TypeOrmModule.forRootAsync({
      inject: [ConfigService],
      useFactory: (config: ConfigService) => ({
        type: "postgres",
        url: config.get<string>("databaseUrl"),
        autoLoadEntities: true,
        manualInitialization: !config.get("databaseUrl"), // Tests run without a database.
      }),
    }),
    LocksModule,
    SampleModule,
  ],
})
export class AppModule {}
