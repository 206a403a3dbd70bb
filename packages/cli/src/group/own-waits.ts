// An instance that is not ready has no status, and one of `startReplica` has no HTTP interface at all. But
// each says at its control socket what it waits for.
import { directoryOf, endpointIn, parseEndpoint } from "@quorate/client/internal";
import { RaftError } from "@quorate/core";
import { askInDirectory } from "@quorate/node";
import { nearbyDirectory } from "../shell/nearby.ts";
import type { NodeReport } from "./node-report.ts";

/**
 * Completes the reports of data directories that have given no status. With `looksNearby`, an instance in the
 * usual data directory stands in for endpoints of which none has answered.
 */
export async function withOwnWaits(
  reports: readonly NodeReport[],
  { looksNearby, timeoutMs }: { readonly looksNearby: boolean; readonly timeoutMs: number },
): Promise<readonly NodeReport[]> {
  if (
    looksNearby &&
    reports.every((one) => one.kind === "unreachable" && one.waitsFor === undefined)
  ) {
    const own = await reportIn(await nearbyDirectory(), timeoutMs);
    if (own !== undefined) return [own];
  }
  return Promise.all(
    reports.map(async (report) => {
      const directory = directoryOf(parseEndpoint(report.endpoint));
      if (report.kind === "reached" || directory === undefined) return report;
      return (await reportIn(directory, timeoutMs)) ?? report;
    }),
  );
}

/** Resolves with undefined unless an instance in `directory` says that it waits. */
async function reportIn(directory: string, timeoutMs: number): Promise<NodeReport | undefined> {
  try {
    const { waitsFor } = await askInDirectory(directory, "plan", timeoutMs);
    if (waitsFor === undefined) return undefined;
    const reason = `this instance is not ready: ${waitsFor}`;
    return { endpoint: endpointIn(directory), kind: "unreachable", reason, waitsFor };
  } catch (error) {
    if (error instanceof RaftError) return undefined;
    throw error;
  }
}
