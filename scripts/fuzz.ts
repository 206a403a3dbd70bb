import { build } from "rolldown";
import { root } from "./tree.ts";

// Builds the fuzzers from source: most of what they try is not published, and so no export of the bundle.
await build({
  cwd: root,
  input: "fuzz/src/main.ts",
  external: ["@prometheus-io/client", "selfsigned"],
  platform: "node",
  tsconfig: false,
  resolve: { conditionNames: ["@quorate/source", "node", "default"] },
  checks: { bundlerTimings: false },
  output: { file: "fuzz/dist/main.js", codeSplitting: false },
});
