import {
  assert,
  at,
  type EntryId,
  isDiskFull,
  type LogIndex,
  type NodeId,
  none,
  RaftError,
  type Term,
} from "@quorate/core";
import { type Candidate, overheadBytes } from "../admission/admission.ts";
import type { Clock } from "../api/ports.ts";
import { largeMessageBytes, sizeAdvice } from "../options/frames.ts";
import { abortedUntouched } from "../options/abort-signal.ts";
import type { Link } from "../queues/lanes.ts";
import type { Flight } from "../queues/in-flight.ts";
import type { SharedDeadline } from "../time/shared-deadline.ts";
import type { RequestId } from "./request-table.ts";
import type { AbortSignalLike, Applied } from "../api/replica.ts";
import type { CoreView } from "../api/core.ts";

/** Receives the outcome of a command. Called once. */
export type Reply = (result: Applied | RaftError) => void;

/**
 * The state of a proposal.
 *
 *     waiting ──propose──► proposed ──applied──► settled
 *        ▲ └────send────► forwarded ──result──►
 *        └────refused─────────┘
 *
 * If it is given up while `waiting`, nothing has happened. Once it was proposed or forwarded, giving up
 * leaves its outcome unknown. It goes back to `waiting` if it is known to have been refused, or if it is
 * repeatable and its attempt is lost.
 */
export type Place = { readonly kind: "waiting" } | HandedOver | { readonly kind: "settled" };

/** The place of a command that a leader has been given, and the term in which that happened. */
export type HandedOver = { readonly term: Term } & (
  | { readonly kind: "proposed" }
  | {
      readonly kind: "forwarded";
      readonly leader: NodeId;
      readonly requestId: RequestId;
      readonly flight: Flight;
    }
);

/** Not handed over yet. */
export const waiting: Place = { kind: "waiting" };
/** The place of a proposal whose outcome has been reported. */
export const settled: Place = { kind: "settled" };

/**
 * One command of a proposal, and its caller. This is a class, since V8 may decide after one burst that the objects
 * of a literal live long. It then allocates them as old ones, and each keeps its caller alive until a full collection.
 */
export class Command {
  data: Uint8Array;
  /** The length of `data`, whose buffer may be freed once another leader has cut it from the log. */
  readonly bytes: number;
  /** Reports that the command was applied. Either `resolve` or `reject` is called, and only once. */
  readonly resolve: (applied: Applied) => void;
  readonly reject: (error: RaftError) => void;
  /** See `ProposalOptions`. */
  readonly onRepeat: ((loss: RaftError) => void) | undefined;

  constructor(
    data: Uint8Array,
    resolve: Command["resolve"],
    reject: Command["reject"],
    onRepeat: Command["onRepeat"],
  ) {
    this.data = data;
    this.bytes = data.length;
    this.resolve = resolve;
    this.reject = reject;
    this.onRepeat = onRepeat;
  }
}

/** The options that all commands of a proposal have in common. See `ProposalOptions`. */
export interface SharedOptions {
  readonly signal?: AbortSignalLike | undefined;
  readonly overtakes?: boolean;
  readonly ifTerm?: Term | undefined;
}

/**
 * A *run* of accepted commands whose outcomes are not known yet. They have the same origin, options and deadline,
 * so they are decided on, accounted for and settled together. Only a proposal in the log has more than one
 * command, and it is split before any of them can have another fate than the rest.
 */
export class Proposal implements Candidate {
  /** The commands that have not settled, in the order of their calls. */
  readonly commands: Command[];
  /** Their total length. */
  bytes: number;
  readonly origin: NodeId;
  /** Numbers the first of them among the commands of the replica. The others have the next numbers. */
  sequence: number;
  readonly signal: AbortSignalLike | undefined;
  readonly overtakes: boolean;
  readonly ifTerm: Term | undefined;
  /** Whether the commands have `onRepeat`, and so are repeated after a lost attempt. */
  readonly isRepeatable: boolean;
  /** Whether it has been handed over before, and was refused or lost. */
  hasComeBack = false;
  /** Whether an earlier attempt, which was lost, may have taken effect. */
  mayHaveApplied = false;
  /** The result of a forwarded command on this replica's state machine, used if no answer comes. */
  ownResult: Applied | undefined = undefined;
  deadline: SharedDeadline<Proposal> | undefined = undefined;
  place: Place = waiting;
  link: Link<this> | undefined = undefined;
  /** The index of the first command's entry, once it is proposed. The others have the next indexes. */
  index: LogIndex = none;
  /** Why it was last refused, for the error if time runs out. */
  lastRefusal: RaftError | undefined = undefined;
  /** Stops listening to the callers' signal. */
  unlisten: (() => void) | undefined = undefined;

  constructor(first: Command, options: SharedOptions, origin: NodeId, sequence: number) {
    this.commands = [first];
    this.bytes = first.bytes;
    this.origin = origin;
    this.sequence = sequence;
    this.signal = options.signal;
    this.overtakes = options.overtakes ?? false;
    this.ifTerm = options.ifTerm;
    this.isRepeatable = first.onRepeat !== undefined;
  }

  /** The data of its only command. */
  get command(): Uint8Array {
    return this.only.data;
  }

  /** Its only command. */
  get only(): Command {
    assert(this.commands.length === 1, "a run is split before its commands are handled one by one");
    return at(this.commands, 0);
  }

  /** The index after its last entry, once it is proposed. */
  get endIndex(): LogIndex {
    return this.index + this.commands.length;
  }

  /** Whether `command` would be decided on as this proposal was, except for its content and its time. */
  isLike(command: Command, options: SharedOptions, origin: NodeId): boolean {
    return (
      origin === this.origin &&
      options.signal === this.signal &&
      options.ifTerm === this.ifTerm &&
      (options.overtakes ?? false) === this.overtakes &&
      (command.onRepeat !== undefined) === this.isRepeatable
    );
  }

  /** Adds the command whose entry follows those of the others. */
  add(command: Command): void {
    this.commands.push(command);
    this.bytes += command.bytes;
  }

  /** Removes and returns the first `count` commands. */
  takeFirst(count: number): readonly Command[] {
    const taken = this.commands.splice(0, count);
    for (const { bytes } of taken) this.bytes -= bytes;
    this.index += count;
    this.sequence += count;
    return taken;
  }

  /** Keeps only the first command, and returns a proposal in the same place for each of the others. */
  split(): readonly Proposal[] {
    return this.commands.splice(1).map((command, offset) => {
      this.bytes -= command.bytes;
      const single = new Proposal(command, this, this.origin, this.sequence + 1 + offset);
      single.place = this.place;
      single.index = this.index + 1 + offset;
      single.deadline = this.deadline;
      this.deadline?.add(single);
      return single;
    });
  }

  /** Whether another node forwarded it here. Such a command never waits for a leader. */
  get remote(): boolean {
    return this.origin !== none;
  }

  /** Whether the command must keep its order among the commands of this replica's own users. */
  get hasPlace(): boolean {
    return !this.remote && !this.overtakes;
  }

  get costBytes(): number {
    return this.bytes + overheadBytes;
  }

  get timeoutMs(): number {
    return this.deadline?.timeoutMs ?? Infinity;
  }

  /** When the caller stops waiting, on the replica's clock. Infinite as long as the time does not run. */
  get deadlineAt(): number {
    return this.deadline?.at ?? Number.POSITIVE_INFINITY;
  }

  leftMs(clock: Pick<Clock, "now">): number {
    const { deadlineAt } = this;
    return deadlineAt === Infinity ? this.timeoutMs : deadlineAt - clock.now();
  }
}

const isMajorityUp = ": is a majority of the group running?";
const mayApply = ", but may still take effect";

/**
 * A forwarded command is sent only once, so its loss proves little. Its size is named if it has this
 * many bytes.
 */
const largeCommandBytes = 1_000_000;

/** What to add to an error if a message of `bytes` may have been too large for the network. */
export function sizeHint(bytes: number, bytesMin: number = largeCommandBytes): string {
  return bytes < bytesMin ? "" : `. ${sizeAdvice(bytes)}`;
}

/**
 * The error when the deadline of `proposal` has passed. `ownRefusal` is what a new one would get, and
 * `unacknowledgedBytes` the size of the largest message that a stalled follower has not acknowledged.
 */
export function expiryOf(
  proposal: Proposal,
  node: CoreView,
  ownRefusal?: RaftError,
  unacknowledgedBytes = 0,
): RaftError {
  const { place, lastRefusal } = proposal;
  const { leader } = node;
  const full = [ownRefusal, lastRefusal].find(isDiskFull);
  const why = full === undefined ? "" : `: ${full.reason}`;
  const isForwarder = leader !== none && leader !== node.id && lastRefusal === undefined;
  const hint = isForwarder
    ? sizeHint(proposal.bytes)
    : sizeHint(unacknowledgedBytes, largeMessageBytes);
  switch (place.kind) {
    case "waiting":
      return new RaftError(
        "unavailable",
        `no leader took the command in time${why || isMajorityUp + hint.slice(1)}`,
        {
          leader,
          ...(lastRefusal === undefined ? {} : { cause: lastRefusal }),
        },
      );
    case "proposed":
      if (node.role === "leader" && node.term === place.term) break;
      return leaderLoss(place, leader);
    case "forwarded":
      if (leader === place.leader) break;
      return leaderLoss(place, leader);
    case "settled":
      break;
  }
  return new RaftError(
    "deadline_exceeded",
    `the command was not applied in time${why || mayApply + hint}`,
    {
      leader,
    },
  );
}

/** The error for a command whose leader has left it in `place` without an answer. `leader` leads now. */
export function leaderLoss(place: HandedOver, leader: NodeId): RaftError {
  const lost =
    place.kind === "proposed"
      ? `the leader of term ${place.term} was deposed before it knew what became of the command`
      : `node ${place.leader}, which was given the command, is no longer the leader`;
  return new RaftError("leadership_lost", lost, { leader });
}

/** The error for a command that has come back too late to keep its place. */
export function passedError({ lastRefusal }: Proposal, leader: NodeId): RaftError {
  const reason =
    "a leader has sent the command back after a later command was handed over, so it has had no " +
    "effect: propose it again if it may take effect after that one";
  return new RaftError("unavailable", reason, { leader, cause: lastRefusal });
}

/** The error for a command that was proposed in `term`, at the index at which `entry` was committed. */
export function supersededBy(entry: EntryId, term: Term): RaftError {
  const message = `index ${entry.index} was proposed in term ${term} and committed in term ${entry.term}`;
  return new RaftError("superseded", message);
}

/** The error for a caller that has aborted `proposal`. */
export function abortOf(proposal: Proposal, reason: unknown): RaftError {
  return proposal.place.kind === "waiting"
    ? abortedUntouched("aborted before a leader was given the command", reason)
    : new RaftError("aborted", "aborted while the command was pending", { cause: reason });
}
