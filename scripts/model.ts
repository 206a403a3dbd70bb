import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { configurations } from "./model/bounds.ts";
import { guards, histories } from "./model/checks.ts";
import { foundingConfigurations, rolloutConfigurations } from "./model/forming.ts";
import {
  type BoundedModel,
  compile,
  hasTools,
  type Search,
  stepsOf,
  verify,
} from "./model/spin.ts";
import { meetingConfigurations, targetConfigurations } from "./model/succession.ts";

interface Check extends Search {
  readonly name: string;
  readonly where: string;
  readonly text: string;
}

const models = [
  ...modelsOf("arbiter.pml", configurations),
  ...modelsOf("targets.pml", targetConfigurations),
  ...modelsOf("meetings.pml", meetingConfigurations),
  ...modelsOf("founding.pml", foundingConfigurations),
  ...modelsOf("rollout.pml", rolloutConfigurations),
];

const checks: readonly Check[] = [
  ...models.map(({ name }) => {
    return {
      name,
      where: name,
      without: "nothing",
      sought: "anyPromise",
      text: "the promises hold",
    };
  }),
  ...Object.entries(guards).map(([name, [where, sought, rule, ...keptBy]]) => {
    const text = `${sought} needs ${name}: ${rule} [${keptBy.join(", ")}]`;
    return { name, where, without: name, sought, text };
  }),
  ...Object.entries(histories).map(([name, [where, events]]) => {
    return { name, where, without: "nothing", sought: name, text: `${name} can happen: ${events}` };
  }),
];

// `node scripts/model.ts`: checks the models of the arbiter with Spin. Arguments choose configurations, guards or
// histories by name. The exit status is 1 if a check fails, and 2 if none could be run.
process.exitCode = await main(process.argv.slice(2));

function modelsOf(
  file: string,
  named: Readonly<Record<string, object>>,
): (BoundedModel & { readonly name: string })[] {
  return Object.entries(named).map(([name, bounds]) => ({ name, file, bounds: { ...bounds } }));
}

async function main(names: readonly string[]): Promise<number> {
  const known = checks.map(({ name }) => name);
  const unknown = names.find((name) => !known.includes(name));
  if (unknown !== undefined) {
    console.error(`The model has nothing called ${unknown}. Choose from: ${known.join(", ")}.`);
    return 2;
  }
  if (!(await hasTools())) {
    console.error(
      "The model needs spin and gcc on the PATH. On Debian or Ubuntu: apt-get install spin gcc",
    );
    return 2;
  }
  const chosen = checks.filter(
    ({ name, where }) => names.length === 0 || names.includes(name) || names.includes(where),
  );
  let failedCount = 0;
  const folder = mkdtempSync(join(tmpdir(), "quorate-model-"));
  try {
    for (const { name, ...model } of models) {
      const here = chosen.filter(({ where }) => where === name);
      if (here.length === 0) continue;
      console.log(name);
      await compile(model, folder);
      for (const check of here) {
        if (!(await passes(check, folder, names.includes(check.name)))) failedCount++;
      }
    }
  } finally {
    rmSync(folder, { recursive: true });
  }
  console.log(`${chosen.length - failedCount} passed, ${failedCount} failed`);
  return failedCount === 0 ? 0 : 1;
}

async function passes(check: Check, folder: string, showsSteps: boolean): Promise<boolean> {
  const { isFound, stateCount } = await verify(check, folder);
  const ok = isFound === (check.sought !== "anyPromise");
  console.log(
    `  ${ok ? "ok" : "FAILED"}  ${check.text} (${stateCount.toLocaleString("en")} states)`,
  );
  if (isFound && (showsSteps || !ok)) {
    for (const step of await stepsOf(check, folder)) console.log(`        ${step}`);
  }
  return ok;
}
