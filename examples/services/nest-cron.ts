// A NestJS service that stays with @nestjs/schedule, and whose job runs in one of its instances.
import { Injectable, Logger, Module } from "@nestjs/common";
import { NestFactory } from "@nestjs/core";
import { ScheduleModule } from "@nestjs/schedule";
import { defaultStore } from "quorate";
import { CronOnce } from "./cron-once.js";

@Injectable()
class Reports {
  readonly #log = new Logger("Reports");

  @CronOnce("* * * * * *", { name: "report", timeZone: "UTC" })
  send(): void {
    this.#log.log(`report ${Date.now()}`);
  }
}

@Module({ imports: [ScheduleModule.forRoot()], providers: [Reports] })
class AppModule {
  /** The instance joins its group now, and not at the first slot. */
  async onModuleInit(): Promise<void> {
    await defaultStore();
  }

  async onApplicationShutdown(): Promise<void> {
    await (await defaultStore()).close();
  }
}

const app = await NestFactory.createApplicationContext(AppModule);
app.enableShutdownHooks();
