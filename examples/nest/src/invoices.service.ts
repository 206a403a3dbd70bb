import { Injectable, type OnModuleDestroy, type OnModuleInit } from "@nestjs/common";
import { type Job, schedule } from "quorate";
import { Mailer } from "./mailer.js";

@Injectable()
export class InvoicesService implements OnModuleInit, OnModuleDestroy {
  private job?: Job;

  constructor(private readonly mailer: Mailer) {}

  onModuleInit(): void {
    this.job = schedule("0 3 * * *", "invoices", ({ slot }) =>
      this.mailer.send(`Invoices of ${new Date(slot).toDateString()}`),
    );
  }

  async onModuleDestroy(): Promise<void> {
    await this.job?.stop(); // lets a run finish
  }
}
