import { setFlagsFromString } from "node:v8";

/** By the version of V8: those of Node.js 20 and 22. Later ones have a quick compiler, and gain nothing. */
const flags: ReadonlyMap<string, string> = new Map([
  ["11.3", "--interrupt-budget=8000"],
  ["12.4", "--invocation-count-for-turbofan=400"],
]);

/** The flag with which the V8 of `runtime` compiles sooner; undefined if there is none, or the user chose. */
export function compilerFlagFor({
  versions,
  execArgv,
}: Pick<NodeJS.Process, "execArgv"> & { readonly versions: NodeJS.Dict<string> }):
  | string
  | undefined {
  if (versions["bun"] !== undefined) return undefined;
  const flag = flags.get(versions["v8"]?.split(".", 2).join(".") ?? "");
  const name = flag?.slice(0, flag.indexOf("=") + 1);
  const isChosen = (given: string): boolean => given.replaceAll("_", "-").startsWith(name ?? "");
  return execArgv.some(isChosen) ? undefined : flag;
}

/**
 * Lets V8 compile code after an eighth of the usual calls. A write passes through hundreds of short
 * functions, which otherwise stay slow for thousands of batches. Only for a process that runs nothing else.
 */
export function compileSooner(): void {
  const flag = compilerFlagFor(process);
  if (flag !== undefined) setFlagsFromString(flag);
}
