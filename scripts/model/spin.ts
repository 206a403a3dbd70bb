import { cpSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { outputOf, run } from "../child.ts";
import { root } from "../tree.ts";
import { guards, histories } from "./checks.ts";
import { promises } from "./guards/guard.ts";

/** A number, a switch or a set, which the model gets as a macro. */
type Bound = number | boolean | readonly Bound[];

/** The main file of a model, and the bounds of one of its configurations. */
export interface BoundedModel {
  readonly file: string;
  readonly bounds: Readonly<Record<string, Bound>>;
}

/** What a search leaves out and looks for, by the names in the model. */
export interface Search {
  readonly without: string;
  readonly sought: string;
}

/** The end of a search that has either found what it looked for, or has visited every state. */
export interface Outcome {
  readonly isFound: boolean;
  readonly stateCount: number;
}

const names = [
  "nothing",
  "anyPromise",
  ...promises,
  ...Object.keys(guards),
  ...Object.keys(histories),
];

/** A history may end anywhere, and a configuration leaves some steps unused, so neither is reported. */
const searchArgs = ["-E", "-n", "-w22"];

/** Whether the programs that `compile` needs can be started. */
export async function hasTools(): Promise<boolean> {
  return (await run("spin", ["-V"])).ok && (await run("gcc", ["--version"])).ok;
}

/** Builds Spin's verifier for `bounds` in `folder`. It stores whole states, so it can miss none. */
export async function compile({ file, bounds }: BoundedModel, folder: string): Promise<void> {
  cpSync(join(root, "scripts/model"), folder, { recursive: true });
  const macros = [
    ...names.map((name, number) => `#define ${name} ${number}\n`),
    ...Object.entries(bounds).map(
      ([name, value]) =>
        `#define ${name.replaceAll(/[A-Z]/g, "_$&").toUpperCase()} ${numberOf(value)}\n`,
    ),
  ];
  writeFileSync(join(folder, "defined.pml"), macros.join(""));
  await outputOf("spin", ["-a", file], { folder });
  await build(folder, "pan", []);
}

async function build(folder: string, program: string, more: readonly string[]): Promise<void> {
  const flags = ["-w", "-O1", "-DSAFETY", "-DNOREDUCE", "-DNOFAIR", "-DNOCOMP", "-DMEMLIM=2048"];
  await outputOf("gcc", [...flags, ...more, "-o", program, "pan.c"], { folder });
}

/** A set has one bit for each of its elements, which may be sets. */
function numberOf(value: Bound): number {
  if (typeof value !== "object") return Number(value);
  return value.map((element) => 1 << numberOf(element)).reduce((set, bit) => set | bit, 0);
}

/** Runs the verifier in `folder`. Rejects if it ends early for any other reason than a find. */
export async function verify(search: Search, folder: string): Promise<Outcome> {
  const output = await runVerifier("pan", search, folder, searchArgs);
  const isFound = /assertion violated.*SOUGHT/.test(output);
  const isComplete = output.includes("errors: 0") && !/not completed|too small|MEMLIM/.test(output);
  if (!isFound && !isComplete) throw new Error(`The search was not completed:\n${output}`);
  return { isFound, stateCount: Number(/(\S+) states, stored/.exec(output)?.[1]) };
}

/** Repeats a search that has found something, and returns the fewest steps that lead there. */
export async function stepsOf(search: Search, folder: string): Promise<readonly string[]> {
  await build(folder, "pan-shortest", ["-DREACH"]);
  await runVerifier("pan-shortest", search, folder, [...searchArgs, "-i"]);
  const output = await runVerifier("pan", search, folder, ["-S"]);
  return [...output.matchAll(/STEP (\d) (.*)/g)].map(([, actor = "", step = ""]) =>
    step.replaceAll(/\bi\b/g, actor).replace(/^\w+Count\+\+; /, ""),
  );
}

function runVerifier(
  program: string,
  search: Search,
  folder: string,
  args: readonly string[],
): Promise<string> {
  const env = {
    WITHOUT: String(names.indexOf(search.without)),
    SOUGHT: String(names.indexOf(search.sought)),
  };
  return outputOf(join(folder, program), args, { folder, env });
}
