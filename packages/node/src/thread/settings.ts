import type { WorkerOptions } from "node:worker_threads";
import { heapBytesMax } from "../system/process-memory.ts";
import { unlessRefused } from "../system/unless-refused.ts";
import { environmentVariable } from "../system/variables.ts";

/**
 * The options of Node.js that a thread inherits: those that restrict the process, or say how it connects.
 * Others could make the thread load the application's agents and loaders, or the application itself.
 */
const inherited =
  /^--((experimental-)?permission|allow-.+|dns-result-order|tls-m(in|ax)-.+|no-warnings)$/;

/** Those among them that take a value, which may be the next word. */
const withValue = /^--(allow-fs-(read|write)|dns-result-order)$/;

/** Returns those of the command-line `words` that a thread inherits. */
export function inheritedOptions(words: readonly string[]): string[] {
  return words.flatMap((word, at) => {
    const [name = ""] = word.split("=", 1);
    if (!inherited.test(name)) return [];
    return name === word && withValue.test(name) ? `${name}=${words[at + 1] ?? ""}` : word;
  });
}

/** Returns the options with which a thread runs only its own program, on a heap of its own. */
export function threadSettings(): WorkerOptions {
  const given = environmentVariable("NODE_OPTIONS")?.match(/("[^"]*"|\S)+/g) ?? [];
  const words = [...given.map((word) => word.replaceAll('"', "")), ...process.execArgv];
  const variables = unlessRefused(() => Object.entries(process.env)) ?? [];
  return {
    execArgv: inheritedOptions(words),
    env: Object.fromEntries(variables.filter(([name]) => name !== "NODE_OPTIONS")),
    // The state must fit wherever it fitted on the application's heap.
    resourceLimits: { maxOldGenerationSizeMb: Math.ceil(heapBytesMax() / 2 ** 20) },
  };
}
