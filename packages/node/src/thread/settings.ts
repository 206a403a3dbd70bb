import { getHeapStatistics } from "node:v8";
import type { ResourceLimits, WorkerOptions } from "node:worker_threads";
import { isBun } from "../system/host.ts";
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

const mebi = 2 ** 20;

/** The most that the young generation of a thread takes unless a flag says more, in mebibytes. */
const youngMbMax = 48;

/** Returns those of the command-line `words` that a thread inherits. */
export function inheritedOptions(words: readonly string[]): string[] {
  return words.flatMap((word, at) => {
    const [name = ""] = word.split("=", 1);
    if (!inherited.test(name)) return [];
    return name === word && withValue.test(name) ? `${name}=${words[at + 1] ?? ""}` : word;
  });
}

/**
 * Returns those of the command-line `words` that load Yarn's Plug'n'Play, without which no package can be
 * found. The client for S3 needs both of its hooks, since it imports its sources of credentials late.
 */
function yarnOptions(words: readonly string[]): string[] {
  return words.flatMap((word) => {
    const path = word.replace(/^--[\w-]+=/, "");
    if (/[/\\]\.pnp\.c?js$/.test(path)) return ["--require", path];
    // The process has already warned that loaders are experimental.
    return path.endsWith("/.pnp.loader.mjs")
      ? ["--experimental-loader", path, "--no-warnings"]
      : [];
  });
}

/**
 * Returns the options with which a thread runs only its own program, on a heap of its own. If that program
 * `loadsPackages`, it finds them as the application does. Throws if the thread would be less restricted than
 * the process.
 */
export function threadSettings(loadsPackages = false): WorkerOptions {
  const given = environmentVariable("NODE_OPTIONS")?.match(/("[^"]*"|\S)+/g) ?? [];
  const words = [...given.map((word) => word.replaceAll('"', "")), ...process.execArgv];
  const variables = unlessRefused(() => Object.entries(process.env)) ?? [];
  const execArgv = [...inheritedOptions(words), ...(loadsPackages ? yarnOptions(words) : [])];
  return {
    execArgv: process.permission === undefined ? execArgv : restricted(execArgv),
    env: Object.fromEntries(variables.filter(([name]) => name !== "NODE_OPTIONS")),
    resourceLimits: isBun() ? {} : heapLimits(),
  };
}

/** Returns the options for a thread under the permission model, whose warnings the process has printed. */
function restricted(options: readonly string[]): string[] {
  if (options.some((word) => word.endsWith("-permission"))) return [...options, "--no-warnings"];
  throw new Error("it can inherit permissions only from the command line or NODE_OPTIONS");
}

/**
 * The state must fit wherever it fitted on the application's heap. V8's flags override these limits, but the
 * thread cannot see the flags: it takes what the young generation leaves of its heap for the old one.
 */
function heapLimits(): ResourceLimits {
  const oldMb = heapBytesMax() / mebi;
  const youngMb = getHeapStatistics().heap_size_limit / mebi - oldMb;
  return {
    maxOldGenerationSizeMb: Math.ceil(oldMb),
    maxYoungGenerationSizeMb: Math.min(youngMb, youngMbMax),
  };
}
