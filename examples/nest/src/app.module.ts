import { Module, type OnApplicationShutdown } from "@nestjs/common";
import { defaultStore } from "quorate";
import { HelloController } from "./hello.controller";
import { InvoicesService } from "./invoices.service";
import { Mailer } from "./mailer";

@Module({ controllers: [HelloController], providers: [InvoicesService, Mailer] })
export class AppModule implements OnApplicationShutdown {
  async onApplicationShutdown(): Promise<void> {
    await (await defaultStore()).close();
  }
}
