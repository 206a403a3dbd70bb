import { expected, RaftError } from "@quorate/core";
import { type Clock, Scope } from "@quorate/runtime";
import { backupTimes } from "./limits.ts";
import type { BackupTarget, ListedFile } from "./target.ts";

/** What removing old files needs. */
export interface PrunerDeps {
  readonly clock: Clock;
  readonly target: BackupTarget;
  warn(error: RaftError): void;
}

/** After how many failed passes in a row there is a warning. */
const failureCountMin = 3;

/** Removes the old files of one kind. No claim and no backup fails because they cannot be removed. */
export class Pruner {
  readonly #kind: "claims" | "backups";
  readonly #deps: PrunerDeps;
  #isBusy = false;
  #failureCount = 0;

  constructor(kind: "claims" | "backups", deps: PrunerDeps) {
    this.#kind = kind;
    this.#deps = deps;
  }

  /**
   * Begins a pass that removes `files`, unless one is under way, and waits for it for a moment. The newest
   * file comes first. What is left over is for the next pass.
   */
  async prune(files: readonly ListedFile[]): Promise<void> {
    if (this.#isBusy || files.length === 0) return;
    this.#isBusy = true;
    const pass = this.#remove([...files]).finally(() => (this.#isBusy = false));
    await new Scope(this.#deps.clock).within(backupTimes.pruningWait, pass);
  }

  async #remove(left: ListedFile[]): Promise<void> {
    const { clock, target } = this.#deps;
    const pass = new Scope(clock, undefined, backupTimes.pruning);
    let failure: RaftError | undefined;
    // The oldest files may be another user's, and the newest may still be retained. So both ends are tried.
    for (const next of [() => left.pop(), () => left.shift()]) {
      try {
        for (let file; !pass.isOverdue() && (file = next());) await target.remove(file.name);
      } catch (error) {
        failure = expected(error);
      }
    }
    this.#failureCount = failure === undefined ? 0 : this.#failureCount + 1;
    if (failure?.code !== "unavailable" || this.#failureCount !== failureCountMin) return;
    const reason = `backups go on, but old ${this.#kind} pile up, because ${failure.reason}`;
    this.#deps.warn(new RaftError(failure.code, reason, { cause: failure.cause }));
  }
}
