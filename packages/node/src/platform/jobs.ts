import { type JobPlatform, type SlotAfter, zoneRemedy } from "@quorate/coordinate";
import { messageOf, punctuated, RaftError, shortened, shown } from "@quorate/core";
import { processName } from "../system/machine.ts";
import { printWarning } from "../system/warnings.ts";
import { parseCron } from "./cron.ts";

const knownCountMax = 4;
/** Croner keeps 80 KB for an expression, so only the last few stay parsed. */
const recentCountMax = 8;

let recent: readonly { cron: string; timezone: string; slots: SlotAfter }[] = [];

/**
 * Returns what jobs need from this Node.js process: its name, the parser of cron expressions, and a
 * way to print errors.
 */
export function jobPlatform(): JobPlatform {
  return { process: processName(), slotsOf, print: printWarning };
}

function slotsOf(cron: string, timezone: string): SlotAfter {
  // A job asks about the same few slots again and again, and a time zone makes each answer slow.
  let known: readonly { from: number; slot: number | undefined }[] = [];
  const slotAfter: SlotAfter = (time) => {
    const found = known.find(({ from, slot = Infinity }) => from <= time && time < slot);
    if (found !== undefined) return found.slot;
    const slot = parsed(cron, timezone)(time);
    known = [{ from: time, slot }, ...known.slice(0, knownCountMax - 1)];
    return slot;
  };
  try {
    if (typeof timezone !== "string" || timezone === "") throw new Error("the zone has no name");
    const slot = slotAfter(Date.now()) ?? slotAfter(0);
    if (slot === undefined) throw new Error("there is no such day");
    return slotAfter;
  } catch (cause) {
    const reason = isUnknownZone(timezone) ? zoneRemedy(timezone) : syntaxProblem(cause);
    const message = `cannot schedule ${shown(cron)} in the time zone ${shown(timezone)}: ${reason}`;
    throw new RaftError("invalid_argument", message, { cause });
  }
}

/** Croner's messages begin with the name of its class, and do not show what an expression looks like. */
function syntaxProblem(cause: unknown): string {
  const problem = shortened(messageOf(cause))
    .replace(/^CronPattern: /, "")
    .replace(/\.$/, "");
  return (
    `${punctuated(problem)} A cron expression lists the minute, hour, day of the ` +
    "month, month and weekday, so " +
    '"30 2 * * *" means every day at 2:30'
  );
}

function parsed(cron: string, timezone: string): SlotAfter {
  const found = recent.find((one) => one.cron === cron && one.timezone === timezone);
  if (found !== undefined) return found.slots;
  const slots = parseCron(cron, timezone);
  recent = [{ cron, timezone, slots }, ...recent.slice(0, recentCountMax - 1)];
  return slots;
}

function isUnknownZone(timeZone: string): boolean {
  try {
    Intl.DateTimeFormat("en", { timeZone });
    return false;
  } catch {
    return typeof timeZone === "string";
  }
}
