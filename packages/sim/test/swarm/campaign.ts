import { spawnSync } from "node:child_process";
import { mkdtempDisposableSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Campaign } from "./sort.ts";

/** The line with which a campaign that has run to its end begins its summary. */
const summary = /^(?:core|whole): (\d+) seeds from .* (\d+) failed$/m;

/** Runs the command `sim` of `program` for `service`, and prints its output. Throws if it crashes. */
export function runCampaign(
  program: string,
  service: string,
  options: readonly string[],
): Campaign {
  const { status, output } = simulate(program, service, options);
  console.log(output.trimEnd());
  return readCampaign(
    status,
    output,
    (seed) => simulate(program, service, [`--seed=${seed}`]).output,
  );
}

/**
 * Reads what a campaign has printed before it exited with `status`. Throws if that is incomplete. A campaign
 * reports only its first failures in full, so `replay` must give the output of any other seed.
 */
export function readCampaign(
  status: number | null,
  output: string,
  replay: (seed: number) => string,
): Campaign {
  const [, seedCount, failureCount] = summary.exec(output) ?? [];
  const failures = output.split(/^(?=seed \d+: )/m).flatMap((text) => {
    const [line, digits] = /^seed (\d+): .*/.exec(text) ?? [];
    if (line === undefined) return [];
    const seed = Number(digits);
    return { seed, line, report: () => (/^commit /m.test(text) ? text : replay(seed)) };
  });
  if (Number(failureCount) !== failures.length || status !== Math.min(1, failures.length)) {
    throw new Error(
      `The campaign has crashed, or has refused its options: its summary is missing, or does not fit its exit status ${status} and its ` +
        `${failures.length} reports of failures. Repeat it with --seeds, from the seed that it began with.`,
    );
  }
  return { seedCount: Number(seedCount), failures };
}

function simulate(
  program: string,
  service: string,
  options: readonly string[],
): { readonly status: number | null; readonly output: string } {
  // A campaign first repeats the seeds in its file of failures, so each one gets a new file.
  using folder = mkdtempDisposableSync(join(tmpdir(), "quorate-swarm-"));
  const subject = service === "core" ? [] : ["--level=whole", `--service=${service}`];
  // Shrinking the scenario of a failed seed can take longer than a stage may.
  const own = ["--no-shrink", `--failures=${join(folder.path, "failures.jsonl")}`];
  const args = [program, "sim", ...subject, ...own, ...options];
  const { status, stdout, error } = spawnSync(process.execPath, args, {
    encoding: "utf8",
    stdio: ["ignore", "pipe", "inherit"],
    maxBuffer: 2 ** 28,
  });
  if (error !== undefined) throw error;
  return { status, output: stdout };
}
