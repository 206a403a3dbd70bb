import { hash } from "node:crypto";
import { readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import { run } from "../child.ts";
import { Inputs } from "./inputs.ts";
import { passesPath } from "./passes.ts";
import type { TierStage } from "./plan.ts";

/** These variables change what tests do, so a pass with one of them says nothing about a run without it. */
const switches = ["LONG", "THOROUGH", "SEED", "SEEDS", "REWRITE", "RELEASES", "UPGRADE_FROM"];

interface Seen {
  readonly digest: string;
  readonly modifiedAtMs: number;
}

/** The fingerprints of stages, for the files that a repository had at one moment. */
export class Fingerprints {
  readonly #folder: string;
  readonly #commit: string;
  readonly #seen = new Map<string, Seen>();
  readonly #inputs: Inputs;
  readonly #paths = new Map<TierStage, readonly string[]>();

  /** Reads all files in `folder` that git does not ignore, whether or not they are committed. */
  static async take(folder: string): Promise<Fingerprints> {
    const args = ["ls-files", "-z", "--cached", "--others", "--exclude-standard"];
    const { ok, output } = await run("git", args, { folder });
    const commit = await run("git", ["rev-parse", "HEAD"], { folder });
    return new Fingerprints(folder, ok ? output.split("\0").toSorted() : [], commit.output);
  }

  private constructor(folder: string, paths: readonly string[], commit: string) {
    this.#folder = folder;
    this.#commit = commit;
    const texts = new Map<string, string>();
    for (const path of paths) {
      const modifiedAtMs = this.#modifiedAtMs(path);
      if (modifiedAtMs === undefined || path === passesPath) continue;
      const bytes = readFileSync(join(folder, path));
      this.#seen.set(path, { digest: hash("sha256", bytes), modifiedAtMs });
      texts.set(path, bytes.toString("latin1"));
    }
    this.#inputs = new Inputs(texts);
  }

  /** A hash of all that decides the result of `stage`. Undefined if git cannot list the files. */
  of(stage: TierStage): string | undefined {
    if (this.#seen.size === 0) return undefined;
    const facts = [
      [stage.command, stage.env, stage.needs, stage.usesLastCommit && this.#commit],
      [process.platform, Number.parseInt(process.versions.node, 10)],
      switches.map((name) => process.env[name]),
      this.#pathsOf(stage).map((path) => [path, this.#seen.get(path)?.digest]),
    ];
    return hash("sha256", JSON.stringify(facts));
  }

  /** Whether an input of `stage` has been written or removed since then, even if it is as it was again. */
  isDisturbed(stage: TierStage): boolean {
    return this.#pathsOf(stage).some(
      (path) => this.#modifiedAtMs(path) !== this.#seen.get(path)?.modifiedAtMs,
    );
  }

  #pathsOf(stage: TierStage): readonly string[] {
    if (this.#seen.size === 0) return [];
    const paths = this.#paths.get(stage) ?? this.#inputs.of(stage.reads);
    this.#paths.set(stage, paths);
    return paths;
  }

  #modifiedAtMs(path: string): number | undefined {
    const stats = statSync(join(this.#folder, path), { throwIfNoEntry: false });
    return stats?.isFile() === true ? stats.mtimeMs : undefined;
  }
}
