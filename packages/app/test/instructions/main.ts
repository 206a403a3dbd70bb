// The program whose instructions `npm run instructions` counts. Its first argument is the version of a
// release, or the URL of the bundled source, and the second is a load.
import { readSync, writeSync } from "node:fs";
import { uptime } from "node:os";
import { type Build, releasedBuild } from "../days/releases.ts";
import { loads } from "./loads.ts";

const [version = "", name = ""] = process.argv.slice(2);
const load = loads[name];
if (load === undefined) {
  throw new Error(`there is no load ${name}: use ${Object.keys(loads).join()}`);
}
// oxlint-disable-next-line typescript/no-unsafe-assignment -- It is a bundle of `days/build.ts`.
const build: Build = await (version.startsWith("file:") ? import(version) : releasedBuild(version));
const callers = await load.start(build);

function run(count: number): Promise<unknown> {
  return Promise.all(
    callers.map(async (call) => {
      for (let done = 0; done < count; done++) await call();
    }),
  );
}

await run(load.warmUpCount);
globalThis.gc?.({ type: "minor" });
// Valgrind is several times faster while it does not count. It is switched on before the answer comes.
writeSync(1, `${callers.length * load.count}\n`);
readSync(0, new Uint8Array(1));
// Valgrind writes its count at each call of this function, which nothing else makes.
uptime();
await run(load.count);
uptime();
// oxlint-disable-next-line unicorn/no-process-exit -- The virtual time never ends.
process.exit(0);
