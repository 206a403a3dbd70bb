import { Injectable } from "@nestjs/common";

/** It stands for yours, and always fails: so there is something to see on the dashboard. */
@Injectable()
export class Mailer {
  async send(subject: string): Promise<void> {
    throw new Error(`no mail server for "${subject}"`);
  }
}
