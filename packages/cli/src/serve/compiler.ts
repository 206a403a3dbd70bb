import { setFlagsFromString } from "node:v8";
import { isBun } from "@quorate/node";

/** By the version of V8: those of Node.js 20 and 22. Later ones have a quick compiler, and gain nothing. */
const flags: ReadonlyMap<string, string> = new Map([
  ["11.3", "--interrupt-budget=8000"],
  ["12.4", "--invocation-count-for-turbofan=400"],
]);

/** The flag with which version `v8` compiles sooner; undefined if there is none, or `execArgv` has it. */
export function compilerFlagFor(v8: string, execArgv: readonly string[]): string | undefined {
  const flag = isBun() ? undefined : flags.get(v8.split(".", 2).join("."));
  if (flag === undefined) return undefined;
  const name = flag.slice(0, flag.indexOf("=") + 1);
  return execArgv.some((given) => given.replaceAll("_", "-").startsWith(name)) ? undefined : flag;
}

/**
 * Lets V8 compile code after an eighth of the usual calls. A write passes through hundreds of short
 * functions, which otherwise stay slow for thousands of batches. Only for a process that runs nothing else.
 */
export function compileSooner(): void {
  const flag = compilerFlagFor(process.versions.v8, process.execArgv);
  if (flag !== undefined) setFlagsFromString(flag);
}
