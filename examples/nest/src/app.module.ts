import { Module, type OnApplicationShutdown } from "@nestjs/common";
import { ThrottlerModule } from "@nestjs/throttler";
import { defaultStore, nestLimitStore } from "quorate";
import { HelloController } from "./hello.controller.js";
import { InvoicesService } from "./invoices.service.js";
import { Mailer } from "./mailer.js";

@Module({
  imports: [
    // Five times a minute for each address, in all instances together.
    ThrottlerModule.forRoot({
      throttlers: [{ limit: 5, ttl: 60_000 }],
      storage: nestLimitStore(defaultStore, "rate/"),
    }),
  ],
  controllers: [HelloController],
  providers: [InvoicesService, Mailer],
})
export class AppModule implements OnApplicationShutdown {
  async onApplicationShutdown(): Promise<void> {
    await (await defaultStore()).close();
  }
}
