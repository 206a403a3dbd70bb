import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { runScript } from "../child.ts";
import { at, parseJson, textAt } from "../json.ts";
import { bundleOf } from "./bundle.ts";
import type { Patch } from "./mutant.ts";
import { readSource } from "./packages.ts";
import type { SeedFailure } from "./seeds-process.ts";
import { transpile } from "./transpile.ts";

const seedsProcess = "scripts/mutants/seeds-process.ts";

/** For each level: the file to bundle, the function in it that runs a seed, and the service. */
const levels = {
  core: ["world/simulate.ts", "simulate"],
  whole: ["whole/simulate-whole.ts", "runWholeSeed", "registers"],
  store: ["whole/simulate-whole.ts", "runWholeSeed", "store"],
  users: ["whole/simulate-whole.ts", "runWholeSeed", "store"],
  witness: ["../test/services/witness/simulate.ts", "runWitnessSeed"],
  voters: ["../test/services/witness/simulate.ts", "runWitnessSeed"],
  explored: ["../test/searches.ts", "runSearch"],
} as const;

/** A level of the simulator: nodes, replicas, or all schedules of a few nodes. */
export type Level = keyof typeof levels;

/** Runs the simulator with patches. Each run has a process of its own, and rejects if that dies or hangs. */
export class Simulator {
  /** The bundles without patches, by their entry file. */
  readonly #unmodified = new Map<string, Promise<string>>();

  /** Runs `seeds` in order until one fails. Resolves with undefined if all pass. */
  async firstFailure(
    patches: readonly Patch[],
    level: Level,
    seeds: readonly number[],
  ): Promise<SeedFailure | undefined> {
    const [entry, ...args] = levels[level];
    const files = {
      "main.mjs": transpile(seedsProcess, readSource(seedsProcess)),
      "simulator.mjs": await this.#bundle(`packages/sim/src/${entry}`, patches),
    };
    const report = parseJson(await runMain(files, [seeds.join(), ...args]));
    const failure = at(report, "failure");
    if (failure === undefined) return undefined;
    return {
      seed: Number(at(failure, "seed")),
      name: textAt(failure, "name") ?? "",
      message: textAt(failure, "message") ?? "",
      label: textAt(failure, "label"),
    };
  }

  /** Plays the scenario in the file at `path`. Resolves with `holds`, or the name of the failure. */
  async play(patches: readonly Patch[], level: "core" | "whole", path: string): Promise<string> {
    const player = await this.#bundle(`scripts/mutants/players/${level}.mjs`, patches);
    return await runMain({ "main.mjs": player }, [path]);
  }

  #bundle(entry: string, patches: readonly Patch[]): Promise<string> {
    if (patches.length > 0) return bundleOf(entry, patches);
    const code = this.#unmodified.get(entry) ?? bundleOf(entry, []);
    this.#unmodified.set(entry, code);
    return code;
  }
}

/** Saves `files` by their names, runs the one called main.mjs, and resolves with its output. */
async function runMain(files: Record<string, string>, args: readonly string[]): Promise<string> {
  const folder = mkdtempSync(join(tmpdir(), "quorate-mutant-"));
  try {
    for (const [name, code] of Object.entries(files)) writeFileSync(join(folder, name), code);
    // Reading the machine's certificates would double the time in which Node.js starts.
    const options = { folder, env: { NODE_EXTRA_CA_CERTS: "" } };
    const ended = await runScript("main.mjs", args, options);
    const output = ended.output.trim();
    if (!ended.ok) throw new Error(`the simulator ${ended.how}: ${output.slice(0, 400)}`);
    return output;
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}
