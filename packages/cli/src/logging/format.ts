import type { Logger } from "pino";
import type { StoreStatus } from "@quorate/store";

/** How often to look, in milliseconds. */
const lookMs = 250;

/** Logs when the store reaches a later format than the first, until the returned function is called. */
export function logFormat(statusOf: () => StoreStatus, log: Logger): () => void {
  let known = 1;
  const timer = setInterval(() => {
    const { used: format, newest } = statusOf().format;
    if (format <= known) return;
    known = format;
    const message = `the group uses format ${format}: versions that do not know it cannot take part`;
    const fields = { event: "format-in-use", format };
    if (format <= newest) log.info(fields, message);
    else log.warn(fields, `${message}, and --format-max ${newest} comes too late`);
  }, lookMs);
  timer.unref();
  return () => clearInterval(timer);
}
