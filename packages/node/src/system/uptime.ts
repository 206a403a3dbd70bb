import { createHash } from "node:crypto";
import type { Uptime } from "@quorate/store";
import { isBun, isDeno } from "./host.ts";
import { contentOf } from "./machine.ts";

/** Taken early, since a test runner may replace it with a clock of its own. */
const nanoseconds = process.hrtime.bigint.bind(process.hrtime);

/** The monotonic clock of this machine; undefined unless the system tells boots apart, as Linux does. */
export function machineUptime(): Uptime | undefined {
  // Other runtimes count from the start of the process, so a long-lived one would overrate the age of leases.
  if (isBun() || isDeno()) return undefined;
  const boot = contentOf("/proc/sys/kernel/random/boot_id");
  if (boot === "") return undefined;
  // A container may shift the clock.
  const origin = contentOf("/proc/self/timens_offsets");
  const hash = createHash("sha256")
    .update(JSON.stringify([boot, origin]))
    .digest();
  return { boot: hash.readUIntBE(0, 6), ms: () => Number(nanoseconds() / 1000n) / 1000 };
}
