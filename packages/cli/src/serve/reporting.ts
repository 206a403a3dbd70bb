// What ties a replica to the log and the signals of its process.
import type { RefusedConnection, StartOptions } from "@quorate/node";
import { type Replica, withHandover } from "@quorate/runtime";
import type { Logger } from "pino";
import { repairLogger, replicaLogger } from "../logging/replica.ts";
import { exitStatus } from "../shell/exit-status.ts";
import { type Home, logFlightRecord } from "./flight-signal.ts";
import type { NodeProcess } from "./process.ts";

/** How long another node has to take over, and forwarded requests have to settle, in milliseconds. */
const handOverMs = 4_000;

type ProcessReplicaOptions = Pick<
  StartOptions<never, unknown>,
  "signal" | "handOverTimeoutMs" | "onMissing" | "onMended" | "onFlightRecord" | "onRefused"
>;

/** Returns the options with which a replica logs its start, and with which a signal aborts that. */
export function replicaOptionsIn({ log, signal }: NodeProcess): ProcessReplicaOptions {
  return {
    signal,
    handOverTimeoutMs: handOverMs,
    ...repairLogger(log),
    onFlightRecord: (result) => logFlightRecord(log, result),
    onRefused: (refusal) => logRefused(log, refusal),
  };
}

/** Logs the events of a replica that has started, and writes its flight record at a signal. */
export function reportOn(replica: Replica<never, unknown>, home: Home, self: NodeProcess): void {
  const logEvent = replicaLogger(self.log);
  replica.subscribe((event) => logEvent(withHandover(event, replica)));
  self.keepRecord(replica, home);
}

/** Logs a connection between nodes that either side has refused. */
export function logRefused(log: Logger, refusal: RefusedConnection): void {
  const { direction, peer, address, error } = refusal;
  log.warn({ direction, peer, address, reason: error.reason }, "connection refused");
}

/** Logs that a signal has aborted the start. Resolves with the exit status. */
export async function stoppedEarly({ log, stop }: NodeProcess): Promise<number> {
  log.info({ reason: await stop }, "stopped before it had started");
  return exitStatus.ok;
}
