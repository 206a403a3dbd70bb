import { hostname } from "node:os";
import { messageOf, RaftError, shown } from "@quorate/core";
import { Cron } from "croner";
import type { JobPlatform } from "@quorate/store";
import { printWarning } from "../system/warnings.ts";

const longNames =
  /\b(january|february|march|april|june|july|august|september|october|november|december|[a-z]{3,6}day)\b/gi;

/** What jobs need of this process. */
export function jobPlatform(): JobPlatform {
  return { process: `${hostname()}:${process.pid}`, slotsOf, print: printWarning };
}

function slotsOf(cron: string, timezone: string): ReturnType<JobPlatform["slotsOf"]> {
  try {
    if (typeof timezone !== "string" || timezone === "") throw new Error("the zone has no name");
    // Croner would take it for a date.
    if (cron.includes(":")) throw new Error("a time is written as in 30 2 * * *");
    const pattern = cron.replaceAll(longNames, (name) => name.slice(0, 3));
    const zone = timezone === "UTC" ? { utcOffset: 0 } : { timezone };
    const slots = new Cron(pattern, { ...zone, fixedTimeRule: "no-wildcard", sloppyRanges: true });
    if (slots.nextRun(new Date(0)) === null) throw new Error("there is no such day");
    return (time) => slots.nextRun(new Date(time))?.getTime();
  } catch (cause) {
    const reason = messageOf(cause);
    const message = `cannot schedule ${shown(cron)} in the time zone ${shown(timezone)}: ${reason}`;
    throw new RaftError("invalid_argument", message, { cause });
  }
}
