import { readdirSync } from "node:fs";
import { join } from "node:path";
import { outputOf, run } from "../child.ts";
import { installed } from "./installed.ts";

/**
 * Resolves with a folder that has `prometheus` and `promtool`, which `PROMETHEUS_DIR` may name. They come
 * from the packages of Debian or Ubuntu, since that of conda-forge lacks `promtool`. The packages are only
 * unpacked, because installing one would start a server on this machine.
 */
export async function prometheusFolder(): Promise<string> {
  return (
    process.env["PROMETHEUS_DIR"] ??
    installed("prometheus", async (folder) => {
      const { ok, output } = await run("apt-get", ["download", "prometheus"], { folder });
      if (!ok) throw new Error(`run apt-get update, or set PROMETHEUS_DIR:\n${output}`);
      // Later distributions have a package of its own for this program.
      await run("apt-get", ["download", "promtool"], { folder });
      for (const file of readdirSync(folder)) await outputOf("dpkg", ["-x", file, "."], { folder });
      return join(folder, "usr/bin");
    })
  );
}
