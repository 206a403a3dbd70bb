import { onTestFinished } from "vitest";
import { startPageServer } from "../src/dashboard/page-server.ts";

/**
 * Serves the dashboard of the bundle without a group until the test ends, and resolves with its address,
 * which ends with a slash. `file` is what `#file=NAME` opens.
 */
export async function servePage(file?: Uint8Array | string): Promise<string> {
  const bytes = typeof file === "string" ? Buffer.from(file) : file;
  const server = await startPageServer({ host: "127.0.0.1", port: 0 }, bytes);
  onTestFinished(() => server.close());
  return server.url;
}
