import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { outputOf } from "../child.ts";
import { profileOf } from "./profile.ts";

/** What one run has counted. */
export interface Count {
  /** The instructions for one call, in all three members. */
  readonly perCall: number;
  /** Where they were spent, if that was asked for. */
  readonly profile: string | undefined;
}

/**
 * With these, V8 compiles and collects on the main thread, and at the same points in every run. It collects the
 * whole heap only for the sake of buffers: else that would add a fifth to one count, and nothing to the next.
 */
const v8Flags = [
  "--predictable",
  "--hash-seed=1",
  "--random-seed=1",
  "--min-semi-space-size=16",
  "--max-semi-space-size=16",
  "--initial-old-space-size=2000",
  "--no-incremental-marking",
  "--no-memory-reducer",
  "--no-allocation-site-pretenuring",
  "--expose-gc",
];

/** With these, V8 writes the addresses of what it compiles, and Valgrind can name the built-in functions. */
const v8ProfileFlags = ["--perf-basic-prof", "--no-short-builtin-calls", "--no-log"];
const profileFlags = ["--dump-instr=yes", "--dump-line=no", "--compress-pos=no"];

const timeoutMs = 20 * 60_000;

/** Runs `node` with `args` under Valgrind. The program must speak as `test/instructions/main.ts` does. */
export async function count(
  node: string,
  args: readonly string[],
  profiles: boolean,
): Promise<Count> {
  const folder = mkdtempSync(join(tmpdir(), "quorate-instructions-"));
  const words = [
    "--quiet",
    "--tool=callgrind",
    "--instr-atstart=no",
    "--dump-before=uv_uptime",
    "--callgrind-out-file=out",
    ...(profiles ? profileFlags : []),
    node,
    ...v8Flags,
    ...(profiles ? v8ProfileFlags : []),
    ...args,
  ];
  // The length of the environment moves the stack, and with it the count.
  const env = { PATH: process.env["PATH"] };
  const child = spawn("valgrind", words, { cwd: folder, env, timeout: timeoutMs });
  const pid = String(child.pid);
  const addresses = `/tmp/perf-${pid}.map`;
  try {
    const errors = text(child.stderr);
    const ended = once(child, "close").then(async () => {
      if (child.exitCode !== 0) throw new Error(`${args.join(" ")} has failed:\n${await errors}`);
      return [];
    });
    const [callCount] = await Promise.race([once(child.stdout, "data"), ended]);
    await outputOf("vgdb", [`--pid=${pid}`, "instrumentation", "on"]);
    child.stdin.end("\n");
    await ended;
    const dump = readFileSync(join(folder, "out.2"), "utf8");
    const calls = Number(String(callCount));
    return {
      perCall: Number(/^totals: (\d+)/m.exec(dump)?.[1]) / calls,
      profile: profiles ? profileOf(dump, readFileSync(addresses, "utf8"), calls) : undefined,
    };
  } finally {
    child.kill("SIGKILL");
    rmSync(addresses, { force: true });
    rmSync(folder, { recursive: true, force: true });
  }
}
