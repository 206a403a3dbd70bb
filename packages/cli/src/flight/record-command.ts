import { open, rm } from "node:fs/promises";
import { dataDirError } from "../shell/data-dir-error.ts";
import { CommandError, exitStatus } from "../shell/exit-status.ts";
import { withClient } from "../shell/client.ts";
import type { ClientOfOneSettings } from "../shell/options.ts";

/** Copies the recent inputs of one node's core to the new file `path`. */
export async function flightRecordCommand(
  path: string,
  given: ClientOfOneSettings,
): Promise<number> {
  const file = await open(path, "wx").catch((error: unknown) => {
    throw error instanceof Error ? new CommandError(error.message) : error;
  });
  try {
    const endpoint = given.endpoints;
    const bytes = await withClient({ ...given, endpoints: [endpoint] }, (client) =>
      client.copyFlightRecord(endpoint, (chunk) => file.writeFile(chunk)),
    );
    process.stdout.write(`saved to ${path}: ${bytes} bytes\n`);
    return exitStatus.ok;
  } catch (error) {
    await rm(path, { force: true });
    throw dataDirError(error);
  } finally {
    await file.close();
  }
}
