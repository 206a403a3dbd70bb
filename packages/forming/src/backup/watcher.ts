// A claim lapses only if the target has worked throughout the watch. Once the claim's duration has
// passed, the watcher writes a small file, and begins anew if that fails. So a group gets time to renew
// after an outage in which the target could only be read.
//
// Instances tell one another for how long they have watched a claim of the same origin, round and
// number, and of any promise. So the wait ends even if they crash one by one, and the instance with the
// best log need not be the one that has promised.
//
// The time between two processes adds nothing to a watch. The target may have failed in that gap, so
// the next process first tests a write, and then watches for at least half the claim's duration. A
// voter's wait after its promise also begins again.
import { expected, none, RaftError } from "@quorate/core";
import type { Clock } from "@quorate/runtime";
import { SerialQueue } from "@quorate/wal";
import { carriedMsMax, type TargetView, type WatchedClaim } from "../rules/claim.ts";
import type { Policy } from "../rules/policy.ts";
import type { Watch } from "../rules/view.ts";
import { type Claims, holdMsOf } from "./claims.ts";
import { lastNumberIn } from "./layout.ts";
import { backupTimes } from "./limits.ts";
import type { Beginning, Restorer } from "./restorer.ts";
import { chainOf, type TargetScan } from "./rights.ts";
import type { WatchFile } from "./watch-file.ts";

/** What a watcher needs. */
export interface WatcherDeps {
  readonly clock: Clock;
  readonly claims: Claims;
  readonly restorer: Restorer;
  readonly policy: Policy;
  readonly file: WatchFile;
}

/** A claim, and what this instance has learned about it. */
interface Watched extends Pick<Watch, "number" | "origin" | "round"> {
  forMs: number;
  /** The time up to which `forMs` counts. */
  countedAt: number;
  /** Since when a voter that has promised has confirmed no leader. */
  promisedSince: number | undefined;
  isUnused: boolean;
}

/** Watches the newest claim of the target, for an instance that has no leader. A watch outlasts restarts. */
export class Watcher {
  readonly #deps: WatcherDeps;
  readonly #turns = new SerialQueue();
  /** The result of the last poll. */
  #result: Beginning | RaftError | undefined;
  #watched: Watched | undefined;
  /** The newest backup at the last poll that has succeeded. An outage must not hide it from the others. */
  #backupName: string | undefined;
  /** When the first of the polls began that have failed in a row. */
  #failingSince = 0;
  /** Whether the last test of a write has failed. Each poll then repeats it. */
  #isReadOnly = false;

  constructor(deps: WatcherDeps) {
    this.#deps = deps;
  }

  /** What the target held at the last poll, if that has succeeded. */
  get beginning(): Beginning | undefined {
    return this.#result instanceof RaftError ? undefined : this.#result;
  }

  /** What this instance tells the others. */
  get watch(): Watch | undefined {
    if (this.#watched === undefined) return undefined;
    const { number, origin, round, forMs, promisedSince } = this.#watched;
    const { clock, restorer } = this.#deps;
    return {
      number,
      origin,
      round,
      forMs: Math.floor(forMs),
      promisedMs: promisedSince === undefined ? undefined : Math.floor(clock.now() - promisedSince),
      isUnused: this.#watched.isUnused || restorer.hasGivenUp(this.#watched),
    };
  }

  /** See `Announcement.backup`. A damaged backup counts, since not every instance knows of the damage. */
  get backupName(): string | undefined {
    const { clock, policy } = this.#deps;
    const hasFailedForLong =
      this.#result instanceof RaftError && clock.now() - this.#failingSince >= policy.holdMs;
    return this.#backupName ?? (hasFailedForLong ? "" : undefined);
  }

  get view(): TargetView {
    const result = this.#result;
    if (result === undefined) return { kind: "unread" };
    if (result instanceof RaftError) {
      return { kind: "failing", error: result, forMs: this.#deps.clock.now() - this.#failingSince };
    }
    const { scan, source, damage, damages } = result;
    const [{ watch }, lease] = [this, scan.claim?.lease];
    const claim: WatchedClaim | undefined = watch && {
      ...watch,
      chain: chainOf(scan),
      holdMs: holdMsOf(scan),
      lease: lease && scan.isDamaged ? { ...lease, voters: [] } : lease,
    };
    return { kind: "read", claim, backup: source, damage, newestDamage: damages[0] };
  }

  /** Reads the target. A failure is the result, and makes the watch begin anew. */
  poll(): Promise<Beginning | RaftError> {
    return this.#turns.take(async () => {
      if (!(this.#result instanceof RaftError)) this.#failingSince = this.#deps.clock.now();
      const result = await this.#deps.restorer.plan().catch(expected);
      const failure =
        result instanceof RaftError ? result : await this.#count(result).catch(expected);
      if (failure === undefined) return result;
      if (this.#watched !== undefined) this.#watched.forMs = 0;
      this.#deps.file.clear();
      return (this.#result = failure);
    });
  }

  /** Merges what another instance knows, or this one has promised, if it is about the same claim. */
  learn({ number, origin, round, forMs, promisedMs, isUnused = false }: Watch): void {
    const [watched, now] = [this.#watched, this.#deps.clock.now()];
    if (watched?.number !== number || watched.origin !== origin) return;
    if (round !== undefined && round !== watched.round) return;
    watched.isUnused ||= isUnused;
    if (promisedMs !== undefined) watched.promisedSince ??= now - promisedMs;
    if (this.beginning === undefined || forMs <= watched.forMs + now - watched.countedAt) return;
    watched.forMs = forMs;
    watched.countedAt = now;
  }

  /** Forgets what the target has shown, since the instance has a leader. */
  forget(): void {
    this.#result = this.#watched = this.#backupName = undefined;
    this.#deps.file.clear();
  }

  /** Records `result`. Rejects if the target turns out not to accept writes. */
  async #count(result: Beginning): Promise<undefined> {
    const { clock, file } = this.#deps;
    const { scan } = result;
    this.#backupName = (scan.backups[0] ?? scan.seeds[0])?.name ?? "";
    const carriedMs = this.#carried(scan, await file.read(scan));
    if (this.#isReadOnly || carriedMs > 0) await this.#probe(lastNumberIn(scan));
    const [number, origin, now] = [lastNumberIn(scan), scan.claim?.origin ?? "", clock.now()];
    const [watched, hasWorked] = [this.#watched, this.beginning !== undefined];
    const round = scan.claim?.lease?.round ?? none;
    this.#result = result;
    if (watched?.number !== number || watched.origin !== origin || watched.round !== round) {
      const fresh = {
        number,
        origin,
        round,
        forMs: carriedMs,
        countedAt: now,
        promisedSince: undefined,
        isUnused: false,
      };
      this.#watched = scan.claims.length === 0 ? undefined : fresh;
      file.write(scan, carriedMs);
      return undefined;
    }
    // In a longer step, this process was paused, and does not know whether the target has worked.
    const forMs =
      watched.forMs + (hasWorked ? Math.min(now - watched.countedAt, backupTimes.call) : 0);
    watched.countedAt = now;
    const holdMs = holdMsOf(scan);
    if (watched.forMs < holdMs && forMs >= holdMs) await this.#probe(number);
    watched.forMs = Math.max(watched.forMs, forMs);
    file.write(scan, this.#carried(scan, watched.forMs));
    return undefined;
  }

  /** Returns how much of `forMs` counts after a restart. Nothing does if no claim can be read. */
  #carried(scan: TargetScan, forMs: number): number {
    if (scan.claim === undefined) return 0;
    return Math.min(forMs, carriedMsMax(holdMsOf(scan), this.#deps.policy));
  }

  async #probe(number: number): Promise<void> {
    this.#isReadOnly = true;
    await this.#deps.claims.probe(number);
    this.#isReadOnly = false;
  }
}
