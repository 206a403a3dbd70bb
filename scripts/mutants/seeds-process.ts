import process from "node:process";
import { setImmediate } from "node:timers/promises";

// A process that runs seeds in the simulator next to it until one fails, and prints `{ failure }` as JSON.
// Its arguments are the seeds, separated by commas, the name of the function that runs one, and the service.

/** What the failure of a seed says about its cause. */
export interface FailureReport {
  /** The class of the error: `Violation`, `AssertionError`, `LivenessFailure`, `RaftError`, or another. */
  readonly name: string;
  readonly message: string;
  /** The violated invariant, the stall, or the code, if the error has one. */
  readonly label: string | undefined;
}

/** A seed that failed, and the cause. */
export interface SeedFailure extends FailureReport {
  readonly seed: number;
}

const [, , seeds = "", functionName = "", service] = process.argv;
const simulator: unknown = await import(new URL("simulator.mjs", import.meta.url).href);

// Simulated calls fail all the time, and nobody reads their stacks.
Error.stackTraceLimit = 0;

const unhandled: unknown[] = [];
process.on("unhandledRejection", (reason) => {
  unhandled.push(reason);
});
process.stdout.write(`${JSON.stringify({ failure: await firstFailure() })}\n`);

async function firstFailure(): Promise<SeedFailure | undefined> {
  for (const seed of seeds.split(",").map(Number)) {
    const error = await errorOf(seed);
    if (error !== undefined) return { seed, ...reportOf(error) };
  }
  return undefined;
}

/** Runs a seed. Whole replicas return their failure, and the other levels throw it as a `cause`. */
async function errorOf(seed: number): Promise<unknown> {
  const run = memberOf(simulator, functionName);
  if (typeof run !== "function") throw new TypeError(`the simulator has no ${functionName}`);
  try {
    const result: unknown = await Reflect.apply(run, undefined, [seed, { service }]);
    // An unhandled rejection is reported only when the event loop continues.
    await setImmediate();
    return memberOf(result, "failure") ?? unhandled[0];
  } catch (error) {
    return memberOf(error, "cause") ?? error;
  }
}

function reportOf(error: unknown): FailureReport {
  if (!(error instanceof Error)) {
    return { name: typeof error, message: String(error), label: undefined };
  }
  const labels = ["invariant", "stall", "code"].map((key) => memberOf(error, key));
  const [message = ""] = error.message.split("\n");
  return { name: error.name, message, label: labels.find((value) => typeof value === "string") };
}

function memberOf(value: unknown, key: string): unknown {
  return typeof value === "object" && value !== null ? Reflect.get(value, key) : undefined;
}
