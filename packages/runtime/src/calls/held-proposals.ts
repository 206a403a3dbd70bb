import type { RaftError } from "@quorate/core";
import type { Proposal } from "./proposal.ts";

/** What held commands wait for, and where they go. */
export interface HeldProposalsDeps {
  /** Whether `command` is accepted however little memory there is. */
  frees(command: Uint8Array): boolean;
  /** Tries to hand `proposal` over. It is deleted here unless it has to go on waiting. */
  dispatch(proposal: Proposal): void;
  /** Why commands are held. */
  delay(): RaftError;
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
 * The commands that a leader holds back until there is memory for them, in the order in which they came.
 * Each stops waiting before its deadline, so that its caller learns that it had no effect, and why.
 */
export class HeldProposals {
  readonly #deps: HeldProposalsDeps;
  readonly #holds = new Map<Proposal, Hold>();
  #bytes = 0;
  /** The first one, while it is being dispatched. */
  #first: Proposal | undefined;

  constructor(deps: HeldProposalsDeps) {
    this.#deps = deps;
  }

  get count(): number {
    return this.#holds.size;
  }

  /** Whether `proposal` has to wait behind a held command. */
  isAheadOf(proposal: Proposal): boolean {
    return this.#holds.size > 0 && proposal !== this.#first && !proposal.overtakes;
  }

  /** The total length of the held commands, without that of `proposal`. */
  bytesBeside(proposal: Proposal): number {
    return proposal === this.#first ? this.#bytes - proposal.command.length : this.#bytes;
  }

  /** Holds `proposal`. If it is already held, it keeps its place. */
  add(proposal: Proposal, now: number): void {
    if (this.#holds.has(proposal)) return;
    const leftMs = proposal.deadlineAt - now;
    const frees = this.#deps.frees(proposal.command);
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

  /** Hands over as many commands as there is memory for, and refuses those that have waited long enough. */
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
        else this.#deps.refuse(proposal, (delay ??= this.#deps.delay()));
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
