import { arbiterInWords, type FormingStatus } from "@quorate/runtime";
import type { Logger } from "pino";

/** How often to look, in milliseconds. A new group has its arbiter before the first look. */
const lookMs = 5000;

/** Logs the arbiter of the group, and whenever it gains or loses one, until the returned function is called. */
export function logArbiter(statusOf: () => FormingStatus, log: Logger): () => void {
  let known: string | undefined;
  const timer = setInterval(() => {
    const status = statusOf();
    const { arbiter, onLoss, phase, isLeaving } = status;
    if (phase !== "joined" || isLeaving || arbiter?.kind === known) return;
    known = arbiter?.kind;
    log.info({ event: "arbiter", arbiter: known, onLoss }, `arbiter: ${arbiterInWords(status)}`);
  }, lookMs);
  timer.unref();
  return () => clearInterval(timer);
}
