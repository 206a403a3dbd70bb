import { type BuildOptions, build, type RolldownOutput } from "rolldown";
import manifest from "../../package.json" with { type: "json" };
import { root } from "../tree.ts";

/** The major version of the oldest Node.js that runs the package. */
export const oldestNode: number = Number(manifest.engines.node.replace(">=", ""));

/** Bundles from source, for Node.js unless `options` say otherwise. Rejects at any warning of the bundler. */
export async function bundle(options: BuildOptions): Promise<RolldownOutput["output"]> {
  const { output } = await build({
    cwd: root,
    write: false,
    platform: "node",
    tsconfig: false,
    transform: { target: `node${oldestNode}` },
    resolve: { conditionNames: ["@quorate/source", "node", "default"] },
    experimental: { attachDebugInfo: "none" },
    checks: { bundlerTimings: false },
    onLog: (level, log, handle) => handle(level === "warn" ? "error" : level, log),
    ...options,
  });
  return output;
}
