import {
  type AppendEntries,
  assert,
  at,
  type Entry,
  type EntryId,
  type Heartbeat,
  type HeartbeatResponse,
  isSafe,
  type Message,
  newEntry,
  none,
  origin,
  type Propose,
  RaftError,
  type ReadIndex,
  type ReadIndexResponse,
  unreachable,
} from "@quorate/core";
import { malformed } from "./protobuf.ts";
import { decodeSnapshotMessage, encodeSnapshot } from "./snapshot.ts";

/**
 * The values of `raftpb.MessageType` that match a kind of message here. The others are local to a
 * node, or belong to something that this version does not do: they are `unknown_message`.
 */
export const messageTypes = {
  prop: 2,
  app: 3,
  appResp: 4,
  vote: 5,
  voteResp: 6,
  snap: 7,
  heartbeat: 8,
  heartbeatResp: 9,
  transferLeader: 13,
  timeoutNow: 14,
  readIndex: 15,
  readIndexResp: 16,
  preVote: 17,
  preVoteResp: 18,
} as const;

/** The context of a vote that the leader asked for: "CampaignTransfer", as etcd spells it. */
const campaignTransfer = Uint8Array.of(
  ...[0x43, 0x61, 0x6d, 0x70, 0x61, 0x69, 0x67, 0x6e], // "Campaign"
  ...[0x54, 0x72, 0x61, 0x6e, 0x73, 0x66, 0x65, 0x72], // "Transfer"
);

/** The context of an append that needs no acknowledgement: "Notice". */
const notice = Uint8Array.of(0x4e, 0x6f, 0x74, 0x69, 0x63, 0x65);

/**
 * A message in the form of `raftpb.Message`: one set of fields for all types. Fields that a type
 * does not use are 0, false or empty.
 */
export interface RaftpbMessage {
  readonly type: number;
  readonly to: number;
  readonly from: number;
  readonly term: number;
  readonly logTerm: number;
  readonly index: number;
  readonly entries: readonly Entry[];
  readonly commit: number;
  /** The bytes of a `raftpb.Snapshot`. */
  readonly snapshot: Uint8Array | undefined;
  readonly reject: boolean;
  readonly rejectHint: number;
  readonly context: Uint8Array | undefined;
}

/** A message to be encoded. At most one of `entries` and `commands` has elements. */
export interface OutgoingMessage extends RaftpbMessage {
  /** The data of entries that carry nothing else. */
  readonly commands: readonly Uint8Array[];
}

/** What a message says beyond its envelope. */
type Body = Partial<Omit<OutgoingMessage, "type" | "to" | "from" | "term">>;

/** The entries of a message that has none. */
export const noEntries: readonly Entry[] = [];
const noCommands: readonly Uint8Array[] = [];

/** `message` in the fields of `raftpb.Message`. */
export function toRaftpb(message: Message): OutgoingMessage {
  const types = messageTypes;
  switch (message.kind) {
    case "pre-vote":
      return pack(message, types.preVote, {
        logTerm: message.last.term,
        index: message.last.index,
      });
    case "pre-vote-response":
      return pack(message, types.preVoteResp, answerOf(message));
    case "request-vote":
      return pack(message, types.vote, {
        logTerm: message.last.term,
        index: message.last.index,
        context: message.transfer === true ? campaignTransfer : undefined,
      });
    case "request-vote-response":
      return pack(message, types.voteResp, answerOf(message));
    case "append-entries":
      return pack(message, types.app, {
        logTerm: message.prev.term,
        index: message.prev.index,
        entries: message.entries,
        commit: message.commitIndex,
        context: message.isNotice === true ? notice : undefined,
      });
    case "append-entries-response":
      return pack(message, types.appResp, { index: message.matchIndex });
    case "append-entries-rejection":
      return pack(message, types.appResp, {
        logTerm: message.hint.term,
        index: message.prevIndex,
        reject: true,
        rejectHint: message.hint.index,
      });
    case "install-snapshot":
      return pack(message, types.snap, {
        snapshot: encodeSnapshot(message.snapshot, message.data),
      });
    case "transfer-leader":
      return pack(message, types.transferLeader, {});
    case "timeout-now":
      return pack(message, types.timeoutNow, {});
    case "heartbeat":
      return pack(message, types.heartbeat, heartbeatOf(message, message.commitIndex));
    case "heartbeat-response":
      return pack(message, types.heartbeatResp, heartbeatOf(message, none));
    case "propose":
      return pack(message, types.prop, proposalOf(message));
    case "read-index":
      return pack(message, types.readIndex, {
        logTerm: message.senderTerm ?? none,
        commands: [readNameOf(message)],
      });
    case "read-index-response":
      return pack(message, types.readIndexResp, {
        logTerm: message.indexTerm ?? none,
        index: message.index,
        commands: [readNameOf(message)],
        reject: message.index === none,
      });
    default:
      return unreachable(message);
  }
}

/** An answer to a vote or pre-vote request. */
type VoteAnswer = Extract<
  Message,
  { readonly kind: "pre-vote-response" | "request-vote-response" }
>;

function answerOf({ granted, committed }: VoteAnswer): Body {
  if (committed === undefined) return { reject: !granted };
  return { reject: !granted, logTerm: committed.term, index: committed.index };
}

/** Whether a vote is granted, and the last entry that its sender knows to be committed, if it says so. */
function fromVoteResp(raw: RaftpbMessage): Pick<VoteAnswer, "granted" | "committed"> {
  const granted = !raw.reject;
  return raw.index === none ? { granted } : { granted, committed: entryIdOf(raw) };
}

/** All outgoing messages are created here, so that they share one shape. */
function pack(message: Message, type: number, body: Body): OutgoingMessage {
  return {
    type,
    to: message.to,
    from: message.from,
    term: message.term,
    logTerm: body.logTerm ?? 0,
    index: body.index ?? 0,
    entries: body.entries ?? noEntries,
    commands: body.commands ?? noCommands,
    commit: body.commit ?? 0,
    snapshot: body.snapshot,
    reject: body.reject ?? false,
    rejectHint: body.rejectHint ?? 0,
    context: body.context,
  };
}

/** Commands, or a change as an entry without a position. */
function proposalOf({ commands, change }: Propose): Body {
  return change === undefined
    ? { commands }
    : { entries: [newEntry(origin, "conf-change", change)] };
}

function readNameOf({ readId, context }: ReadIndex | ReadIndexResponse): Uint8Array {
  return context ?? encodeUint64(readId);
}

/** A promise of 0 is not the same as none, so `index` has one more than the promise. */
function heartbeatOf(
  { promiseMs, readRound, context }: Heartbeat | HeartbeatResponse,
  commit: number,
): Body {
  const index = promiseMs === undefined ? 0 : promiseMs + 1;
  return { index, commit, context: context ?? contextOf(readRound) };
}

function withPromise<Kind extends Heartbeat | HeartbeatResponse>(
  { index }: RaftpbMessage,
  message: Kind,
): Kind {
  return index === 0 ? message : { promiseMs: index - 1, ...message };
}

function contextOf(readRound: number): Uint8Array | undefined {
  return readRound === none ? undefined : encodeUint64(readRound);
}

/**
 * The message that `raw` stands for. Throws `unknown_message` if its type has no kind here, and
 * `malformed` if it lacks what its type needs or contradicts itself.
 */
export function fromRaftpb(raw: RaftpbMessage): Message {
  const { from, to, term } = raw;
  switch (raw.type) {
    case messageTypes.preVote:
      return { kind: "pre-vote", from, to, term, last: entryIdOf(raw) };
    case messageTypes.preVoteResp:
      return { kind: "pre-vote-response", from, to, term, ...fromVoteResp(raw) };
    case messageTypes.vote:
      return fromVote(raw);
    case messageTypes.voteResp:
      return { kind: "request-vote-response", from, to, term, ...fromVoteResp(raw) };
    case messageTypes.app:
      return fromApp(raw);
    case messageTypes.appResp:
      return fromAppResp(raw);
    case messageTypes.snap:
      if (raw.snapshot === undefined) throw malformed("a snapshot is to be installed, but which?");
      return { kind: "install-snapshot", from, to, term, ...decodeSnapshotMessage(raw.snapshot) };
    case messageTypes.transferLeader:
      return { kind: "transfer-leader", from, to, term };
    case messageTypes.timeoutNow:
      return { kind: "timeout-now", from, to, term };
    case messageTypes.heartbeat:
      return withPromise(raw, {
        kind: "heartbeat",
        from,
        to,
        term,
        commitIndex: raw.commit,
        ...readRoundOf(raw),
      });
    case messageTypes.heartbeatResp:
      return withPromise(raw, { kind: "heartbeat-response", from, to, term, ...readRoundOf(raw) });
    case messageTypes.prop:
      return { kind: "propose", from, to, term, ...fromProp(raw) };
    case messageTypes.readIndex:
      return fromReadIndex(raw);
    case messageTypes.readIndexResp:
      return fromReadIndexResp(raw);
    default:
      throw new RaftError("unknown_message", `the message type ${raw.type} is unknown`);
  }
}

function entryIdOf(raw: RaftpbMessage): EntryId {
  return { term: raw.logTerm, index: raw.index };
}

function fromVote(raw: RaftpbMessage): Message {
  const { from, to, term } = raw;
  const vote: Message = { kind: "request-vote", from, to, term, last: entryIdOf(raw) };
  return hasContext(raw, campaignTransfer) ? { ...vote, transfer: true } : vote;
}

function hasContext({ context }: RaftpbMessage, wanted: Uint8Array): boolean {
  if (context?.length !== wanted.length) return false;
  return wanted.every((byte, offset) => byte === context[offset]);
}

function fromApp(raw: RaftpbMessage): AppendEntries {
  const { from, to, term, entries, commit: commitIndex } = raw;
  const kind = "append-entries";
  const append: AppendEntries = {
    kind,
    from,
    to,
    term,
    prev: entryIdOf(raw),
    entries,
    commitIndex,
  };
  return entries.length === 0 && hasContext(raw, notice) ? { ...append, isNotice: true } : append;
}

function fromReadIndex(raw: RaftpbMessage): ReadIndex {
  const { from, to, term, logTerm } = raw;
  const request: ReadIndex = { kind: "read-index", from, to, term, ...readIdOf(raw) };
  return logTerm === none || request.readId === none
    ? request
    : { ...request, senderTerm: logTerm };
}

function fromReadIndexResp(raw: RaftpbMessage): ReadIndexResponse {
  const { from, to, term, logTerm } = raw;
  const index = raw.reject ? none : raw.index;
  const kind = "read-index-response";
  const response: ReadIndexResponse = { kind, from, to, term, ...readIdOf(raw), index };
  return logTerm === none ? response : { ...response, indexTerm: logTerm };
}

function fromAppResp(raw: RaftpbMessage): Message {
  const { from, to, term } = raw;
  if (raw.reject) {
    const hint = { term: raw.logTerm, index: raw.rejectHint };
    return { kind: "append-entries-rejection", from, to, term, prevIndex: raw.index, hint };
  }
  return { kind: "append-entries-response", from, to, term, matchIndex: raw.index };
}

function fromProp({ entries }: RaftpbMessage): Pick<Propose, "commands" | "change"> {
  const [first] = entries;
  if (first?.kind === "conf-change" && entries.length === 1) {
    return { commands: [], change: first.data };
  }
  return { commands: entries.map(commandOf) };
}

function commandOf(entry: Entry): Uint8Array {
  if (entry.kind === "conf-change") throw malformed("a configuration change is proposed alone");
  return entry.data;
}

/** The bytes that name a round or a read: a number if this implementation may have written them. */
interface Named {
  readonly number: number;
  readonly context?: Uint8Array;
}

function namedBy(bytes: Uint8Array): Named {
  const number = decodeUint64(bytes) ?? none;
  return number === none ? { number, context: bytes } : { number };
}

function readRoundOf({ context }: RaftpbMessage): Pick<Heartbeat, "readRound" | "context"> {
  if (context === undefined || context.length === 0) return { readRound: none };
  const { number: readRound, ...rest } = namedBy(context);
  return { readRound, ...rest };
}

function readIdOf({ entries }: RaftpbMessage): Pick<ReadIndex, "readId" | "context"> {
  if (entries.length !== 1) throw malformed("a read is named by exactly one entry");
  const { number: readId, ...rest } = namedBy(at(entries, 0).data);
  return { readId, ...rest };
}

/** How many bytes `encodeUint64` returns. */
const uint64Bytes = 8;

/** `value`, a safe integer of at least 0, as eight bytes, big-endian. */
export function encodeUint64(value: number): Uint8Array {
  assert(isSafe(value), "only safe integers of at least 0 are encoded");
  const bytes = new Uint8Array(uint64Bytes);
  let rest = value;
  for (let offset = uint64Bytes - 1; rest > 0; offset--) {
    bytes[offset] = rest % 0x100;
    rest = Math.floor(rest / 0x100);
  }
  return bytes;
}

/** The number in `bytes`, or undefined unless these are eight and hold at most 2^53 - 1. */
export function decodeUint64(bytes: Uint8Array): number | undefined {
  if (bytes.length !== uint64Bytes) return undefined;
  let value = 0;
  for (const byte of bytes) value = value * 0x100 + byte;
  // A value beyond the safe integers is rounded, but never back into their range.
  return isSafe(value) ? value : undefined;
}
