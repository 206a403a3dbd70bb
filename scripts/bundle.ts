import { fileURLToPath } from "node:url";
import { updateBundle } from "./bundle/update.ts";
import { runScript } from "./child.ts";
import { v8Flags } from "./suite/v8-flags.ts";

// `npm run bundle`. It talks on standard error, since scripts read the output of `npm pack`, which runs it.
if (v8Flags.every((flag) => process.execArgv.includes(flag))) {
  await updateBundle(console.error);
} else {
  // The bundler's plugins make large syntax trees, which take less time with the flags for tools.
  const { ok } = await runScript(fileURLToPath(import.meta.url), [], { show: true });
  process.exitCode = ok ? 0 : 1;
}
