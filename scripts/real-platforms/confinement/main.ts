import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { ProcessGroup } from "../../processes/group.ts";
import { runStages, summary, type Verdict, verdictOn } from "../../stage.ts";
import { baseImage, writeImage } from "../images.ts";
import { demandRoot, runConfined } from "../namespaces.ts";
import { until } from "../until.ts";

// Checks that the namespaces of the real platforms keep their conditions, that the base image works, and that
// a replica of a database needs no folder but its own.

const module = new URL("inside.ts", import.meta.url);

async function tryInside(processes: ProcessGroup): Promise<Verdict> {
  const folder = processes.directory();
  await writeImage(join(folder, "base.tar"), await baseImage(join(processes.directory(), "base")));
  process.env["SECRET_OF_THE_CALLER"] = "1";
  const lines: string[] = [];
  const ok = await runConfined(processes, { module, folder, print: (line) => lines.push(line) });
  return { ok, details: lines.join("\n") };
}

async function tryReadOnly(processes: ProcessGroup): Promise<Verdict> {
  const lines: string[] = [];
  const ok = await runConfined(processes, {
    module: new URL("read-only.ts", import.meta.url),
    folder: processes.directory(),
    print: (line) => lines.push(line),
  });
  return { ok, details: lines.join("\n") };
}

/** This program is also the caller that is killed. Its processes are found by an argument that all have. */
async function killCaller(processes: ProcessGroup): Promise<Verdict> {
  const folder = processes.directory();
  const caller = processes.node([new URL(import.meta.url), folder]);
  await caller.printed(/^started$/m, 60_000);
  const countLeft = (): number => commandLines().filter((line) => line.includes(folder)).length;
  const countBefore = countLeft();
  await caller.kill();
  await until("all processes have ended", () => countLeft() === 0);
  // Those are the caller, `unshare`, the first process, the module, and the orphan.
  return verdictOn(countBefore === 5 ? [] : [`${countBefore} processes ran, and not 5`]);
}

function commandLines(): readonly string[] {
  const ids = readdirSync("/proc").filter((name) => /^\d+$/.test(name));
  return ids.flatMap((id) => {
    try {
      return readFileSync(`/proc/${id}/cmdline`, "utf8");
    } catch {
      // The process has ended meanwhile.
      return [];
    }
  });
}

demandRoot();
const [given] = process.argv.slice(2);
if (given === undefined) {
  const stages = [
    { name: "conditions", run: () => ProcessGroup.with(tryInside) },
    { name: "read-only", run: () => ProcessGroup.with(tryReadOnly) },
    { name: "killed", run: () => ProcessGroup.with(killCaller) },
  ];
  const tally = await runStages(stages, console.log);
  console.log(summary(tally));
  process.exitCode = tally.failures.length === 0 ? 0 : 1;
} else {
  await runConfined(new ProcessGroup(), {
    module,
    args: [given],
    folder: given,
    print: console.log,
  });
}
