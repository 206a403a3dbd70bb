import { unreachable } from "./assert.ts";
import type { ConfState } from "./conf-state.ts";
import type { Entry, EntryId, EntryKind } from "./entry.ts";
import type { HardState } from "./hard-state.ts";
import type { HeldImage } from "./held-messages.ts";
import { type NodeId, none } from "./ids.ts";
import type { Message } from "./message.ts";
import type { Progress } from "./progress.ts";
import type { Offer, Pending } from "./outbox.ts";
import type { Ready } from "./ready.ts";
import type { Snapshot } from "./snapshot.ts";
import type { Leader, Peer, RaftState, Role } from "./state.ts";

/** How a fingerprint is taken. */
export interface FingerprintOptions {
  /**
   * Whether to leave out everything that only time and chance decide: timers, random numbers, which
   * followers were heard from recently, and the id of the next read. Nodes that differ only in
   * these behave the same on every call except `tick`, `readIndex`, and with `checkQuorum` the `step` of
   * a request for a vote.
   *
   * @default false
   */
  readonly timeless?: boolean;

  /**
   * Renames the nodes in the fingerprint, one to one. Two nodes whose fingerprints are equal after
   * such a renaming are in the same state, apart from their ids.
   *
   * @default every node keeps its id
   */
  readonly nameOf?: (id: NodeId) => NodeId;

  /**
   * Whether to include only the lengths of commands, which are all that a node looks at. The text
   * then stays short, however much is in the log.
   *
   * @default false
   */
  readonly commandsByLength?: boolean;
}

/** What a node knows about its driver's work, besides its own state. */
export interface DriverState {
  /** The accepted Readys that are not durable yet, oldest first. */
  readonly pending: readonly Pending[];
  /** The messages that wait for those Readys, with `holdMessages`. */
  readonly held?: HeldImage | undefined;
  /** The last Ready handed out, if it is not accepted yet, and whether `ready()` would still return it. */
  readonly offer: (Offer & { readonly isCurrent: boolean }) | undefined;
}

/**
 * Everything that determines what a node does from now on, as one line: given the same options and calls,
 * equal lines mean equal futures. The numbers of Readys are left out, since only their order counts, and
 * ticks are counted from now. The line is as long as what it describes: to keep many, hash them.
 */
export function fingerprintOf(
  state: RaftState,
  handed: DriverState,
  options: FingerprintOptions = {},
): string {
  const name = namer(options);
  const data =
    options.commandsByLength === true ? lengthOrHex : (bytes: Uint8Array) => bytes.toHex();
  const { id, term, vote, log, outbox } = state;
  return [
    `${name(id)} ${confText(state.confState, name)} ${state.confIndex}`,
    `${snapshotText(state.snapshot, name)} ${snapshotText(state.restoring, name)}`,
    `${term} ${name(vote)} ${roleText(state, state.role, options)}${doubtText(state, name)}`,
    `${pair(log.base)} ${entriesText(log.slice(log.firstIndex, log.lastIndex), data)}`,
    `${log.handedIndex} ${log.persistedIndex}`,
    `${state.commitIndex} ${state.applyingIndex} ${state.appliedIndex}`,
    `${state.applyingChanges.map(pair).join(",")} ${state.applyingBytes}`,
    `${hardText(state.handedHardState, name)} ${boundText(state, state.persistedHardState, name)}`,
    writesText(state, handed.pending, name) + heldText(handed, name, data),
    handed.offer === undefined ? "" : offerText(handed.offer, name, data),
    messagesText(outbox.messages, name, data),
    messagesText(outbox.messagesAfterPersist, name, data),
    readsText(outbox.reads),
    options.timeless === true ? "" : timeText(state, name),
  ].join("|");
}

function doubtText({ doubt }: RaftState, name: (id: NodeId) => NodeId): string {
  if (doubt === undefined) return "";
  const logs = Array.from(doubt.otherLogs, ([id, last]) => `${name(id)}:${pair(last)}`);
  return ` ${pair(doubt.last)} ${logs.toSorted().join(",")}`;
}

/**
 * Describes a message in one line that leaves nothing out, so that only equal messages have equal
 * lines.
 */
export function fingerprintMessage(message: Message, nameOf?: (id: NodeId) => NodeId): string {
  return messageText(message, namer(nameOf === undefined ? {} : { nameOf }), (bytes: Uint8Array) =>
    bytes.toHex(),
  );
}

type Namer = (id: NodeId) => NodeId;

/** How to write the data of an entry. */
type DataText = (data: Uint8Array, kind: EntryKind) => string;

function namer({ nameOf }: FingerprintOptions): Namer {
  if (nameOf === undefined) return (id) => id;
  return (id) => (id === none ? none : nameOf(id));
}

function roleText(state: RaftState, role: Role, options: FingerprintOptions): string {
  const name = namer(options);
  const timed = options.timeless !== true;
  switch (role.kind) {
    case "follower": {
      const reads = Array.from(role.reads, ([readId, deadline]) =>
        timed ? `${readId}@${deadline - state.ticks}` : `${readId}`,
      );
      return `f${name(role.leader)} ${reads.join(",")}`;
    }
    case "pre-candidate":
    case "candidate": {
      const votes = byName(role.votes, name, (granted) => (granted ? "y" : "n"));
      return `${role.kind === "candidate" ? "c" : "p"}${votes}`;
    }
    case "leader": {
      const rounds = role.readRounds.map(({ round, index, requests }) => {
        const readers = requests.map(
          ({ from, readId, context }) => `${name(from)}:${readId}${contextText(context)}`,
        );
        return `${round}@${index}:${readers.join("+")}`;
      });
      const peers = byName(role.peers, name, (peer) => peerText(peer, timed));
      const reads = `${role.readRound}/${role.offeredRound} ${rounds.join(",")}`;
      return `l${peers} ${role.uncommittedBytes} ${reads} ${departureText(role, name, timed)}`;
    }
    default:
      return unreachable(role);
  }
}

function byName<T>(
  values: ReadonlyMap<NodeId, T>,
  name: Namer,
  text: (value: T) => string,
): string {
  const named = Array.from(values, ([id, value]) => [name(id), text(value)] as const);
  return named
    .sort(([a], [b]) => a - b)
    .map(([id, value]) => `${id}${value}`)
    .join(",");
}

function peerText(peer: Peer, timed: boolean): string {
  const active = timed && peer.recentlyActive ? "a" : "";
  const older = peer.isOlderSnapshotSent ? "o" : "";
  return `${progressText(peer.progress)}${active}${older}:${peer.confirmedRound}`;
}

function progressText(progress: Progress): string {
  const { matchIndex, nextIndex } = progress;
  switch (progress.kind) {
    case "probe":
      return `p${matchIndex}-${nextIndex}${progress.awaiting ? "w" : ""}`;
    case "replicate": {
      const window = progress.inflights.window.map(
        ({ lastIndex, bytes }) => `${lastIndex}:${bytes}`,
      );
      return `r${matchIndex}-${nextIndex}${progress.nudge ? "n" : ""}[${window.join("+")}]`;
    }
    case "snapshot":
      return `s${matchIndex}-${nextIndex}>${progress.pendingIndex}`;
    default:
      return unreachable(progress);
  }
}

/** A leader's pending configuration change, its transfer of leadership, and its retirement. */
function departureText(leader: Leader, name: Namer, timed: boolean): string {
  const { pendingConfIndex, transfer, transferBegun, retirement } = leader;
  const elapsed = timed ? `@${transfer?.elapsedTicks ?? 0}` : "";
  const begun = transferBegun ? "t" : "";
  const transferText = transfer === undefined ? "" : `${name(transfer.to)}${elapsed}`;
  const rounds = byName(retirement?.toldRounds ?? new Map(), name, (round) => `:${round}`);
  const retirementText = retirement === undefined ? "" : `${retirement.index}[${rounds}]`;
  return `${pendingConfIndex} ${begun}${transferText} ${retirementText}`;
}

function confText(confState: ConfState, name: Namer): string {
  const { voters, votersOutgoing, learners, learnersNext, autoLeave } = confState;
  const lists = [voters, votersOutgoing, learners, learnersNext].map((ids) =>
    ids.map(name).sort(ascending).join(","),
  );
  return `${lists.join("/")}${autoLeave ? "a" : ""}`;
}

function snapshotText(snapshot: Snapshot | undefined, name: Namer): string {
  return snapshot === undefined ? "" : `${pair(snapshot)}(${confText(snapshot.confState, name)})`;
}

function messagesText(messages: readonly Message[], name: Namer, data: DataText): string {
  return messages.map((message) => messageText(message, name, data)).join(";");
}

function messageText(message: Message, name: Namer, data: DataText): string {
  const { from, to, kind, term } = message;
  return `${name(from)}>${name(to)} ${kind} ${term} ${bodyText(message, name, data)}`;
}

function bodyText(message: Message, name: Namer, data: DataText): string {
  switch (message.kind) {
    case "pre-vote":
      return pair(message.last);
    case "request-vote":
      return `${pair(message.last)}${message.transfer === true ? "t" : ""}`;
    case "pre-vote-response":
    case "request-vote-response": {
      const { granted, committed } = message;
      return `${granted ? "y" : "n"}${committed === undefined ? "" : pair(committed)}`;
    }
    case "append-entries": {
      const entries = message.isNotice === true ? "notice" : entriesText(message.entries, data);
      return `${pair(message.prev)} ${entries} ${message.commitIndex}`;
    }
    case "append-entries-response":
      return `${message.matchIndex}`;
    case "append-entries-rejection":
      return `${message.prevIndex} ${pair(message.hint)}`;
    case "install-snapshot":
      return `${snapshotText(message.snapshot, name)}${contextText(message.data)}`;
    case "timeout-now":
    case "transfer-leader":
      return "";
    case "heartbeat":
      return `${message.commitIndex} ${message.readRound}${contextText(message.context)}`;
    case "heartbeat-response":
      return `${message.readRound}${contextText(message.context)}`;
    case "propose": {
      const commands = message.commands.map((command) => `${data(command, "command")},`).join("");
      return `${commands}${contextText(message.change)}`;
    }
    case "read-index":
      return `${message.readId}${termText(message.senderTerm)}${contextText(message.context)}`;
    case "read-index-response": {
      const { readId, index, indexTerm, context } = message;
      return `${readId} ${index}${termText(indexTerm)}${contextText(context)}`;
    }
    default:
      return unreachable(message);
  }
}

function termText(term: number | undefined): string {
  return term === undefined ? "" : `t${term}`;
}

function offerText(offer: NonNullable<DriverState["offer"]>, name: Namer, data: DataText): string {
  // What `ready()` would return again follows from the state.
  if (offer.isCurrent) return "current";
  return [
    `${offer.outboxCount} ${offer.afterPersistCount} ${offer.readCount}`,
    messagesText(offer.appends, name, data),
    snapshotText(offer.snapshot, name),
    offer.hardState === undefined ? "" : hardText(offer.hardState, name),
    entriesText(offer.entries, data),
    offer.committedIndex,
    byName(offer.reports ?? new Map(), name, (ok) => (ok ? "y" : "n")),
  ].join("!");
}

/** The writes under way: how far each makes the log durable, and the hard state that it stores as well. */
function writesText(state: RaftState, pending: DriverState["pending"], name: Namer): string {
  const { log } = state;
  let end = log.persistedIndex;
  let text = "";
  for (const { number, hardState } of pending) {
    const next = Math.max(end, log.writeEnd(number) ?? end);
    if (hardState === undefined && next === end) continue;
    end = next;
    text += `${boundText(state, hardState, name)}@${end},`;
  }
  return text;
}

/** The held messages, each with the number of later writes, for which it does not wait. */
function heldText({ held, pending }: DriverState, name: Namer, data: DataText): string {
  if (held === undefined || held.writeNumber === none) return "";
  const texts = held.messages.map(({ number, message }) => {
    const later = pending.filter((write) => write.number > number);
    return `${messageText(message, name, data)}@${later.length}`;
  });
  return `[${texts.join(";")}]`;
}

function readsText(reads: Ready["reads"]): string {
  return reads.map(({ readId, index }) => `${readId}@${index}`).join(",");
}

function timeText(state: RaftState, name: Namer): string {
  const { electionElapsedTicks, electionTimeoutTicks, heartbeatElapsedTicks } = state;
  const timers = `${electionElapsedTicks}/${electionTimeoutTicks} ${heartbeatElapsedTicks}`;
  const waits = `${backoffText(state, name)} ${promiseText(state)}`;
  return `${timers} ${waits} ${state.random.state} ${state.nextReadId}`;
}

function backoffText({ backoff }: RaftState, name: Namer): string {
  if (backoff === undefined) return "";
  const { forVotesTicks, forSyncTicks, syncTicks, endedTerms, refusals, rank, wonTerm } = backoff;
  const ended = `${endedTerms?.first ?? none}-${endedTerms?.last ?? none}`;
  const ticks = `${forVotesTicks}/${forSyncTicks}/${syncTicks}`;
  const ranked = rank === undefined ? "" : `${rank.term}-${rank.isFirst}-${rank.firstCount}`;
  return `${ticks}/${ended}/${ranked}/${wonTerm ?? ""}/${byName(refusals, name, (term) => `:${term}`)}`;
}

/**
 * For how long this node has kept its promise to a leader; once the promise has run out, time no
 * longer matters.
 */
function promiseText({ options, ticks, leaderHeardAt }: RaftState): string {
  if (!options.leaseReads) return "";
  return `${Math.min(ticks - leaderHeardAt, options.electionTimeoutTicks)}`;
}

function hardText({ term, vote, commitIndex }: HardState, name: Namer): string {
  return `${term}.${name(vote)}.${commitIndex}`;
}

/**
 * What a node still needs to know of a hard state on its way to disk: the term and the vote, and,
 * while a configuration change waits to be applied, also the commit index.
 */
function boundText(state: RaftState, hardState: HardState | undefined, name: Namer): string {
  if (hardState === undefined) return "";
  const { term, vote, commitIndex } = hardState;
  const binds = state.log.hasChange(state.applyingIndex, state.commitIndex);
  return `${term}.${name(vote)}${binds ? `.${commitIndex}` : ""}`;
}

function entriesText(entries: readonly Entry[], text: DataText): string {
  return entries
    .map((entry) => `${pair(entry)}${entry.kind}:${text(entry.data, entry.kind)}`)
    .join(",");
}

function pair({ term, index }: EntryId): string {
  return `${term}/${index}`;
}

/** Bytes of other implementations, if there are any. */
function contextText(context: Uint8Array | undefined): string {
  return context === undefined ? "" : `=${context.toHex()}`;
}

function lengthOrHex(data: Uint8Array, kind: EntryKind): string {
  return kind === "command" ? `${data.length}` : data.toHex();
}

function ascending(a: number, b: number): number {
  return a - b;
}
