// `node without-stripper.mjs PROGRAM.ts ARGUMENT…` runs a program without loading Node.js's stripper of types,
// which would add about 10 MB and 60 ms to a process whose memory or start is measured. A process of its own
// strips each file, and the result is kept.
import { hash } from "node:crypto";
import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { registerHooks } from "node:module";
import { join } from "node:path";
import { pathToFileURL } from "node:url";

const cache = join(import.meta.dirname, "../../node_modules/.cache/stripped");
const strip = `require("node:module").stripTypeScriptTypes(fs.readFileSync(0, "utf8"))`;

function stripped(input) {
  const path = join(cache, hash("sha256", input));
  if (!existsSync(path)) {
    const { execFileSync } = process.getBuiltinModule("node:child_process");
    const draft = `${path}.${process.pid}`;
    mkdirSync(cache, { recursive: true });
    writeFileSync(draft, execFileSync(process.execPath, ["--no-warnings", "-p", strip], { input }));
    renameSync(draft, path);
  }
  return readFileSync(path);
}

registerHooks({
  load: (url, context, next) =>
    url.endsWith(".ts")
      ? { format: "module", source: stripped(readFileSync(new URL(url))), shortCircuit: true }
      : next(url, context),
});
process.argv.splice(1, 1);
await import(pathToFileURL(process.argv[1]).href);
