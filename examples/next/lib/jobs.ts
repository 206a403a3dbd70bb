import { schedule } from "quorate";

export function startJobs(send = sendMail): void {
  schedule("0 3 * * *", "invoices", ({ slot }) =>
    send(`Invoices of ${new Date(slot).toDateString()}`),
  );
}

/** It stands for yours, and always fails: so there is something to see on the dashboard. */
async function sendMail(subject: string): Promise<void> {
  throw new Error(`no mail server for "${subject}"`);
}
