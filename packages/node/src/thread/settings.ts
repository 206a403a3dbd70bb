import { getHeapStatistics } from "node:v8";
import { type ResourceLimits, Worker, type WorkerOptions } from "node:worker_threads";
import { messageOf } from "@quorate/core";
import { isBun, isDeno } from "../system/host.ts";
import { nodeOptions } from "../system/node-options.ts";
import { heapBytesMax } from "../system/process-memory.ts";
import { systemCode } from "../system/system-code.ts";
import { unlessRefused } from "../system/unless-refused.ts";

/** The options that a thread gets in every runtime, and without which it does not start. */
const required =
  /^--(permission(-audit)?|allow-.+|dns-result-order|tls-m(in|ax)-.+|no-warnings)(=|$)/;

/** A thread of Node.js inherits every other option that `NODE_OPTIONS` may contain, except these. */
const withheld = [
  // They load the application's agents and loaders, or change how the thread's program is loaded.
  /^--(require|import|loader|conditions|input-type|entry-url|snapshot-blob)$/,
  /^--(experimental-(?!package-map).+|strip-types|frozen-intrinsics|localstorage-file)$/,
  // They run or observe the application.
  /^--(inspect|debug|watch|test|bench|prof|cpu-prof|heap-prof|heapsnapshot|report|trace-(?!tls))/,
  // They change when a thread dies, or end the process with it.
  /^--(unhandled-rejections|throw-deprecation|abort-on-uncaught-exception)$/,
  // The thread gets its heap from `heapLimits`.
  /^--max-(old-space|semi-space|heap)-size/,
];

const mebi = 2 ** 20;

/** The most that the young generation of a thread takes unless a flag says more, in mebibytes. */
const youngMbMax = 48;

/** Returns the options among the command-line `words` that a thread inherits, each as one word. */
function inheritedOptions(words: readonly string[]): string[] {
  return words.flatMap((word, at) => {
    const [name, next = "-"] = [nameOf(word), words[at + 1]];
    if (!isInherited(name)) return [];
    // The words hold no program and no arguments, so one without a dash is the value of an option.
    return (
      name + (!word.includes("=") && !next.startsWith("-") ? `=${next}` : word.slice(name.length))
    );
  });
}

function nameOf(option: string): string {
  return option.replace(/=.*/s, "").replaceAll("_", "-");
}

function isInherited(name: string): boolean {
  if (required.test(name)) return true;
  if (isBun() || isDeno() || !name.startsWith("--")) return false;
  return process.allowedNodeEnvironmentFlags.has(name) && !withheld.some((kind) => kind.test(name));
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
  const words = nodeOptions();
  const variables = unlessRefused(() => Object.entries(process.env)) ?? [];
  const execArgv = [...inheritedOptions(words), ...(loadsPackages ? yarnOptions(words) : [])];
  return {
    execArgv: process.permission === undefined ? execArgv : restricted(execArgv),
    env: Object.fromEntries(variables.filter(([name]) => name !== "NODE_OPTIONS")),
    resourceLimits: isBun() ? {} : heapLimits(),
  };
}

/**
 * Starts a thread without those of its `execArgv` that hold for the whole process anyway. They differ between
 * versions of Node.js, which tells them only by refusing them.
 */
export function startWorker(program: string, options: WorkerOptions): Worker {
  try {
    return new Worker(program, options);
  } catch (error) {
    const { execArgv: given = [] } = options;
    const optional = given.filter((word) => isInherited(nameOf(word)) && !required.test(word));
    if (systemCode(error) !== "ERR_WORKER_INVALID_EXEC_ARGV" || optional.length === 0) throw error;
    const named = new Set(messageOf(error).match(/--[\w.-]+/g));
    const refused = optional.filter((word) => named.has(nameOf(word)));
    const dropped = refused.length > 0 ? refused : optional;
    return startWorker(program, {
      ...options,
      execArgv: given.filter((word) => !dropped.includes(word)),
    });
  }
}

/** Returns the options for a thread under the permission model, whose warnings the process has printed. */
function restricted(options: readonly string[]): string[] {
  if (options.some((word) => /-permission(-audit)?$/.test(word))) {
    return [...options, "--no-warnings"];
  }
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
