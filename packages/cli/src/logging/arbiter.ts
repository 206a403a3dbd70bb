import { arbiterInWords, type FormingStatus } from "@quorate/runtime";
import type { Logger } from "pino";

/** How often to look, in milliseconds. A new group has its arbiter before the first look. */
const lookMs = 5000;

/** Logs the kind of the group's arbiter, and each change of it, until the returned function is called. */
export function logArbiter(statusOf: () => FormingStatus, log: Logger): () => void {
  let known: string | undefined;
  const timer = setInterval(() => {
    const status = statusOf();
    const { arbiter, onLoss, phase, isLeaving } = status;
    const words = arbiterInWords(status);
    if (words === undefined || phase !== "joined" || isLeaving || arbiter?.kind === known) return;
    known = arbiter?.kind;
    log.info({ event: "arbiter", arbiter: known, onLoss }, `arbiter: ${words}`);
  }, lookMs);
  timer.unref();
  return () => clearInterval(timer);
}
