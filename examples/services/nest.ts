// A NestJS service whose job runs in one of its instances. `schedule` takes the place of `@Cron`.
import {
  Injectable,
  Logger,
  Module,
  type OnModuleDestroy,
  type OnModuleInit,
} from "@nestjs/common";
import { NestFactory } from "@nestjs/core";
import { defaultStore, type Job, schedule } from "quorate";

@Injectable()
class Reports implements OnModuleInit, OnModuleDestroy {
  readonly #log = new Logger("Reports");
  #job: Job | undefined;

  onModuleInit(): void {
    this.#job = schedule("* * * * * *", "report", ({ slot }) => this.#log.log(`report ${slot}`), {
      onError: (error) => this.#log.error(error),
    });
  }

  async onModuleDestroy(): Promise<void> {
    await this.#job?.stop(); // lets a run finish
  }
}

@Module({ providers: [Reports] })
class AppModule {
  async onApplicationShutdown(): Promise<void> {
    await (await defaultStore()).close();
  }
}

const app = await NestFactory.createApplicationContext(AppModule);
app.enableShutdownHooks();
