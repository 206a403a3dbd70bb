import type { RaftError } from "@quorate/core";
import type { ApplyLag } from "../state/lag.ts";
import type { MemoryGuard } from "../admission/memory-guard.ts";
import type { Proposal } from "./proposal.ts";

/** The parts that can make a leader hold a command back. */
export interface Guards {
  /** Knows whether this leader has memory for a command. */
  readonly memory: Pick<MemoryGuard, "check" | "frees" | "delay">;
  /** Knows whether this leader's state machine has time for a command. */
  readonly lag: Pick<ApplyLag, "isFull" | "onHeld" | "delay">;
}

/** What held commands wait for, and where they go. */
export interface HeldProposalsDeps extends Guards {
  /** Tries to hand `proposal` over. It is deleted here unless it has to go on waiting. */
  dispatch(proposal: Proposal): void;
  /** Ends `proposal`, which is then deleted here. */
  refuse(proposal: Proposal, error: RaftError): void;
}

/** How a command waits. */
interface Hold {
  /** When it stops waiting, on the replica's clock. */
  readonly endsAt: number;
  readonly frees: boolean;
}

/** The most that is left of a command's time to commit it, or to tell its caller, in milliseconds. */
const marginMsMax = 1000;

/**
 * The commands that a leader holds back until there is memory for them, and time in its state machine, in the
 * order in which they came. Each stops waiting before its deadline, so that its caller learns that it had
 * no effect, and why.
 */
export class HeldProposals {
  readonly #deps: HeldProposalsDeps;
  readonly #holds = new Map<Proposal, Hold>();
  #bytes = 0;
  /** The guard that has last held a command back. */
  #guard: keyof Guards = "memory";
  /** The first one, while it is being dispatched. */
  #first: Proposal | undefined;

  constructor(deps: HeldProposalsDeps) {
    this.#deps = deps;
  }

  get count(): number {
    return this.#holds.size;
  }

  /** Whether commands are held until the state machine has applied more. */
  get waitsForApply(): boolean {
    return this.#holds.size > 0 && this.#guard === "lag";
  }

  /**
   * Why this leader has no room for `proposal`, or that it must be held; undefined if there is room.
   * `pendingBytes` is the length of all pending commands.
   */
  check(proposal: Proposal, pendingBytes: number): RaftError | "wait" | undefined {
    const { lag, memory } = this.#deps;
    const { command, overtakes } = proposal;
    const isFirst = proposal === this.#first;
    if (this.#holds.size > 0 && !isFirst && !overtakes) return "wait";
    if (lag.isFull && !overtakes) {
      lag.onHeld();
      this.#guard = "lag";
      return "wait";
    }
    const verdict = memory.check(
      command,
      pendingBytes,
      isFirst ? this.#bytes - command.length : this.#bytes,
    );
    if (verdict === "wait") this.#guard = "memory";
    return verdict;
  }

  /** The error for a command that cannot be held any longer. */
  delay(): RaftError {
    return this.#deps[this.#guard].delay();
  }

  /** Holds `proposal`. If it is already held, it keeps its place. */
  add(proposal: Proposal, now: number): void {
    if (this.#holds.has(proposal)) return;
    const leftMs = proposal.deadlineAt - now;
    const frees = this.#guard === "memory" && this.#deps.memory.frees(proposal.command);
    const marginMs = frees ? leftMs / 2 : Math.min(leftMs / 4, marginMsMax);
    this.#holds.set(proposal, { endsAt: proposal.deadlineAt - marginMs, frees });
    this.#bytes += proposal.command.length;
  }

  /** Returns whether it was held. */
  delete(proposal: Proposal): boolean {
    if (this.#holds.size === 0 || !this.#holds.delete(proposal)) return false;
    this.#bytes -= proposal.command.length;
    return true;
  }

  all(): readonly Proposal[] {
    return [...this.#holds.keys()];
  }

  /** Hands over as many commands as there is room for, and refuses those that have waited long enough. */
  retry(now: number): void {
    if (this.#holds.size === 0) return;
    // A command that frees memory is not refused: those that keep it waiting are.
    let urgent: Proposal | undefined;
    for (const [proposal, { endsAt, frees }] of this.#holds) {
      if (frees && endsAt <= now) urgent = proposal;
    }
    let isBlocked = false;
    let delay: RaftError | undefined;
    for (const [proposal, { endsAt }] of this.#holds) {
      if (!isBlocked && proposal.deadlineAt > now) this.#dispatch(proposal);
      if (this.#holds.has(proposal)) {
        if (urgent === undefined && endsAt > now) isBlocked = true;
        else this.#deps.refuse(proposal, (delay ??= this.delay()));
      }
      if (proposal === urgent) urgent = undefined;
    }
  }

  #dispatch(proposal: Proposal): void {
    this.#first = proposal;
    this.#deps.dispatch(proposal);
    this.#first = undefined;
  }
}
