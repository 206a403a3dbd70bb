import { spawnSync } from "node:child_process";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { cpus, release, totalmem } from "node:os";
import { dirname } from "node:path";
import { type Figure, peerRatioOf, ratioOf } from "./figure.ts";
import type { MissingPeer } from "./peers/peer-figures.ts";

/** The measurements of a run, and where they were made: this is the JSON file for programs. */
export interface Report {
  /** The measured commit. It ends in `-dirty` if tracked files differed from it. */
  readonly commit: string;
  readonly machine: {
    /** The version of Node.js. */
    readonly node: string;
    readonly kernel: string;
    readonly processor: string | undefined;
    readonly cores: number;
    readonly memoryBytes: number;
  };
  readonly effort: "quick" | "full";
  readonly figures: readonly Figure[];
  readonly missing: readonly MissingPeer[];
}

/** Creates a report with the measurements of this machine. */
export function newReport(
  effort: Report["effort"],
  figures: readonly Figure[],
  missing: readonly MissingPeer[],
): Report {
  const machine = {
    node: process.version,
    kernel: release(),
    processor: cpus()[0]?.model,
    cores: cpus().length,
    memoryBytes: totalmem(),
  };
  const git = spawnSync("git", ["describe", "--always", "--dirty", "--exclude=*"], {
    encoding: "utf8",
  });
  const commit = git.status === 0 ? git.stdout.trim() : "unknown";
  return { commit, machine, effort, figures, missing };
}

/** Says in one line what was measured, and where. */
export function sourceOf({ commit, machine, effort }: Report): string {
  const { processor = "unknown processor", cores, node } = machine;
  const how = effort === "quick" ? ", a quick run" : "";
  return `Commit ${commit}, ${processor}, ${cores} cores, Node.js ${node}${how}.`;
}

/** Writes `report` to the file at `path`, including the ratios that follow from its figures. */
export function writeReport(path: string, report: Report): void {
  const figures = report.figures.map((figure) => ({
    ratio: ratioOf(figure),
    ...figure,
    peers: figure.peers?.map((peer) => ({ ratio: peerRatioOf(figure, peer), ...peer })),
  }));
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, `${JSON.stringify({ ...report, figures }, undefined, 2)}\n`);
}

/** Reads the report in the file at `path`. Throws if it is not a report. */
export function readReport(path: string): Report {
  const report: unknown = JSON.parse(readFileSync(path, "utf8"));
  if (!isReport(report)) throw new Error(`${path} is no report of a run`);
  return report;
}

function isReport(value: unknown): value is Report {
  return typeof value === "object" && value !== null && "machine" in value && "figures" in value;
}
