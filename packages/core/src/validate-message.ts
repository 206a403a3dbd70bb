import { at } from "./assert.ts";
import { decodeConfChange } from "./conf-codec.ts";
import type { Entry, EntryId } from "./entry.ts";
import { RaftError } from "./errors.ts";
import { shownForBytes, shownWithType } from "./given.ts";
import { isSafe, type NodeId, none, type Term, termMax } from "./ids.ts";
import type {
  AppendEntries,
  AppendEntriesRejection,
  InstallSnapshot,
  Message,
  Propose,
  ReadIndex,
  ReadIndexResponse,
} from "./message.ts";
import { isHollow } from "./outline.ts";
import { snapshotFlaw } from "./snapshot.ts";
import type { RaftState } from "./state.ts";

/**
 * Rejects a message that is malformed or misdirected, or that no correct sender could have sent to
 * this node, before it can change anything. What passes is trusted from then on.
 *
 * Throws `invalid_message`, `unknown_message`, `wrong_recipient`, `stranger`, `log_lost` or `diverged`.
 */
export function validateMessage(state: RaftState, message: Message): void {
  if (typeof message !== "object" || message === null) throw notDecoded(message);
  const { from, to, term } = message;
  if (!isSafe(from) || !isSafe(to) || !isSafe(term)) throw badHeader(message);
  if (to !== state.id) {
    throw new RaftError("wrong_recipient", `a message for node ${to} reached node ${state.id}`);
  }
  // A sender outside the configuration may know a newer one: the driver decides whom to listen to.
  if (from === state.id || from === none) {
    throw new RaftError("stranger", `node ${from} is not another node than node ${state.id}`);
  }
  validateKind(message);
  validateGroup(state, message);
  if (term === state.term) validateInTerm(state, message);
  validateHeld(state, message);
}

function notDecoded(value: unknown): RaftError {
  return invalid(`a message is an object: got ${shownWithType(value)}. Pass one decoded message`);
}

function badHeader(message: Message): RaftError {
  if (ArrayBuffer.isView(message) || Array.isArray(message)) return notDecoded(message);
  const got = [message.from, message.to, message.term].map(shownWithType).join(", ");
  return invalid(`from, to and term must be safe integers of at least 0: got ${got}`);
}

/** Checks what each kind of message needs, whatever the state of the receiver. */
function validateKind(message: Message): void {
  switch (message.kind) {
    case "pre-vote":
    case "request-vote":
      checkTerm(message.term);
      checkId("last", message.last);
      // Nobody can have led the term before, but a group may begin with a snapshot of its first term.
      if (message.last.term > message.term) throw invalid("last is newer than the campaign");
      return;
    case "pre-vote-response":
    case "request-vote-response":
      checkTerm(message.term);
      if (message.committed !== undefined) checkId("committed", message.committed);
      if (typeof message.granted !== "boolean") throw invalid("granted must be true or false");
      return;
    case "append-entries":
      return validateAppend(message);
    case "append-entries-response":
      checkTerm(message.term);
      checkNumber("matchIndex", message.matchIndex);
      return;
    case "append-entries-rejection":
      return validateRejection(message);
    case "install-snapshot":
      return validateInstall(message);
    case "timeout-now":
    case "transfer-leader":
      checkTerm(message.term);
      return;
    case "heartbeat":
      checkTerm(message.term);
      checkNumber("commitIndex", message.commitIndex);
      checkNamed("readRound", message.readRound, message.context);
      return;
    case "heartbeat-response":
      checkTerm(message.term);
      checkNamed("readRound", message.readRound, message.context);
      return;
    case "propose":
      return validatePropose(message);
    case "read-index":
      return validateRead(message);
    case "read-index-response":
      return validateReadResponse(message);
    default:
      return unknownKind(message);
  }
}

function validatePropose({ term, commands, change }: Propose): void {
  checkNoTerm(term);
  checkArray("commands", commands);
  for (const command of commands) checkBytes("a command", command);
  if (commands.length === 0 && change === undefined) throw invalid("commands must not be empty");
  if (change === undefined) return;
  if (commands.length > 0) throw invalid("a change is proposed alone");
  checkBytes("a change", change);
  checkConfChange(change);
}

function validateAppend(message: AppendEntries): void {
  checkTerm(message.term);
  checkId("prev", message.prev);
  checkNumber("commitIndex", message.commitIndex);
  if (message.prev.term > message.term) throw invalid("prev is newer than the message");
  checkArray("entries", message.entries);
  if (message.isNotice === true && message.entries.length > 0) {
    throw invalid("a notice has entries");
  }
  let last = message.prev;
  for (let offset = 0; offset < message.entries.length; offset++) {
    const entry = at(message.entries, offset);
    checkEntry(entry);
    if (entry.index !== last.index + 1) throw hole(last, entry);
    if (entry.term < last.term || entry.term > message.term) throw disorder(entry);
    last = entry;
  }
}

/**
 * The texts about an entry are made apart from its checks. V8 writes a number that several of them mention
 * only once, ahead of the checks, and so for every entry.
 */
function hole(last: EntryId, entry: Entry): RaftError {
  return invalid(`entry ${entry.index} follows ${last.index}: the entries have a hole`);
}

function disorder({ index, term }: Entry): RaftError {
  return invalid(`the term of entry ${index} is out of order: ${term}`);
}

function validateInstall({ term, snapshot, data }: InstallSnapshot): void {
  checkTerm(term);
  if (data !== undefined) checkBytes("the data of a snapshot", data);
  if (typeof snapshot !== "object" || snapshot === null) throw invalid("a snapshot is an object");
  const problem = snapshotFlaw(snapshot);
  if (problem !== undefined) throw invalid(`the snapshot is impossible: ${problem}`);
  if (snapshot.index === none) throw invalid("a snapshot of nothing is not sent");
  if (snapshot.term > term) throw invalid("the snapshot is newer than the message");
  if (snapshot.confState.voters.length === 0) throw invalid("the snapshot has no voters");
}

function validateRejection(message: AppendEntriesRejection): void {
  checkTerm(message.term);
  checkNumber("prevIndex", message.prevIndex);
  checkId("hint", message.hint);
  if (message.hint.index > message.prevIndex) {
    throw invalid("the hint lies behind what is rejected");
  }
}

function validateRead(message: ReadIndex): void {
  checkNoTerm(message.term);
  checkReadId(message);
  if (message.senderTerm === undefined) return;
  checkNumber("senderTerm", message.senderTerm);
  if (message.context !== undefined) throw invalid("senderTerm has a context beside it");
}

function validateReadResponse(message: ReadIndexResponse): void {
  // A node that has never heard of a term refuses with its own, which is `none`.
  if (message.index !== none || message.term !== none) checkTerm(message.term);
  checkReadId(message);
  checkNumber("index", message.index);
  if (message.indexTerm === undefined) return;
  checkNumber("indexTerm", message.indexTerm);
  if (message.indexTerm > message.term) throw invalid("indexTerm is newer than the message");
}

/**
 * Rejects the leader of another group. A node that began a group of one has no other leader than itself until
 * it has added one: it was meant to join.
 */
function validateGroup(state: RaftState, message: Message): void {
  const { id, confIndex, appliedIndex, log, voters } = state;
  const { kind, from } = message;
  if (kind !== "append-entries" && kind !== "heartbeat" && kind !== "install-snapshot") return;
  if (confIndex !== none || appliedIndex < log.lastIndex) return;
  if (voters.incoming.size !== 1 || !voters.incoming.has(id)) return;
  // It has lost its log, and with it the members that it had added: see `validateHeld`.
  if (kind === "heartbeat" && message.commitIndex > log.lastIndex) return;
  throw new RaftError(
    "stranger",
    `node ${from} leads another group than node ${id}, which began one of its own: to join, node ${id} ` +
      "must start with the option join, and with nothing stored",
  );
}

/** Rejects what no correct sender says in the term that this node is in. */
function validateInTerm(state: RaftState, message: Message): void {
  const { role } = state;
  switch (message.kind) {
    case "append-entries":
    case "install-snapshot":
    case "timeout-now":
    case "heartbeat": {
      const other =
        role.kind === "follower" && role.leader !== none && role.leader !== message.from;
      if (role.kind === "leader" || other) {
        throw invalid(`node ${message.from} claims to lead term ${state.term}, which has a leader`);
      }
      break;
    }
    case "append-entries-response":
      if (role.kind === "leader" && message.matchIndex > state.log.lastIndex) {
        throw invalid(`node ${message.from} acknowledges entry ${message.matchIndex}, never sent`);
      }
      break;
    case "heartbeat-response":
      if (role.kind === "leader" && message.readRound > role.offeredRound) {
        throw invalid(`node ${message.from} confirms round ${message.readRound}, never sent`);
      }
      break;
    default:
      break;
  }
}

/** Checks what a leader says against the log of this node. */
function validateHeld(state: RaftState, message: Message): void {
  if (message.term < state.term) return;
  if (message.kind === "append-entries") validateHistory(state, message);
  if (message.kind === "install-snapshot") checkCommitted(state, message.from, message.snapshot);
  if (message.kind !== "heartbeat") return;
  // If a leader counts on entries that this node does not have, this node has lost its disk.
  const { lastIndex } = state.log;
  if (message.commitIndex > lastIndex) {
    throw new RaftError(
      "log_lost",
      `node ${message.from} leads and has acknowledgements from this node up to entry ` +
        `${message.commitIndex}, but its log ends at ${lastIndex}: remove this node from the cluster and ` +
        "add one with a new id and an empty disk",
    );
  }
}

/**
 * What is committed here is in the log of every later leader, and no two entries have the same term and
 * index. Otherwise, the two logs come from groups that began apart, or from one whose members have lost
 * disks, and must not be made one. Costs nothing unless the message repeats what this node has.
 */
function validateHistory(state: RaftState, message: AppendEntries): void {
  const { log } = state;
  const { prev, entries, from } = message;
  const { base, lastIndex } = log;
  checkCommitted(state, from, prev);
  if (prev.index >= lastIndex) return;
  for (const entry of entries) {
    if (entry.index > lastIndex) return;
    checkCommitted(state, from, entry);
    if (entry.index <= base.index) continue;
    const own = log.entryAt(entry.index);
    if (own.term !== entry.term) return;
    if (!sameContent(own, entry)) throw otherHistory(from, entry, own.term);
  }
}

/** Rejects an entry in whose place another is committed here. None before the base has a later term. */
function checkCommitted({ log, commitIndex }: RaftState, from: NodeId, id: EntryId): void {
  if (id.index > commitIndex) return;
  const fits = id.index < log.base.index ? id.term <= log.base.term : log.holds(id);
  if (!fits) throw otherHistory(from, id, log.termAt(id.index));
}

function sameContent(a: Entry, b: Entry): boolean {
  if (a === b || a.data === b.data) return true;
  const { length } = a.data;
  if (a.kind !== b.kind || length !== b.data.length) return false;
  // Of an evicted command, only the length is left.
  if (isHollow(a)) return true;
  for (let offset = 0; offset < length; offset++) {
    if (a.data[offset] !== b.data[offset]) return false;
  }
  return true;
}

function otherHistory(from: NodeId, { index, term }: EntryId, own = term): RaftError {
  const held = own === term ? "another one" : `one of term ${own}`;
  return new RaftError(
    "diverged",
    `node ${from} leads with entry ${index} of term ${term}, and this node has ${held} there for good: ` +
      "the two logs have different histories",
  );
}

function unknownKind(message: never): never {
  const { kind } = message as { readonly kind: unknown };
  throw new RaftError("unknown_message", `a message has the unknown kind ${nameOf(kind)}`);
}

function checkEntry(entry: Entry): void {
  if (typeof entry !== "object" || entry === null) throw invalid("an entry is an object");
  checkId("an entry", entry);
  checkBytes("the data of an entry", entry.data);
  switch (entry.kind) {
    case "command":
      return;
    case "conf-change":
      return checkConfChange(entry.data);
    case "no-op":
      if (entry.data.length > 0) throw invalid(`no-op ${entry.index} carries data`);
      return;
    default:
      unknownEntryKind(entry.kind);
  }
}

function checkConfChange(data: Uint8Array): void {
  try {
    decodeConfChange(data);
  } catch (cause) {
    if (!(cause instanceof RaftError)) throw cause;
    throw new RaftError("invalid_message", cause.message, { cause });
  }
}

function unknownEntryKind(kind: never): never {
  throw invalid(`an entry has the unknown kind ${nameOf(kind)}`);
}

/** Names a kind in an error message. It may be anything, even a value that has no text form. */
function nameOf(kind: unknown): string {
  return typeof kind === "string" ? kind : `of type ${typeof kind}`;
}

function checkId(name: string, id: EntryId): void {
  if (typeof id !== "object" || id === null || !isSafe(id.term) || !isSafe(id.index)) {
    throw invalid(`${name} must have a term and an index that are safe integers of at least 0`);
  }
  if ((id.index === none) !== (id.term === none)) {
    throw invalid(`${name} has term ${id.term} and index ${id.index}: both are 0, or neither`);
  }
}

function checkTerm(term: Term): void {
  if (term === none || term > termMax) {
    throw invalid(`a term must be from 1 to ${termMax}: got ${term}`);
  }
}

function checkNoTerm(term: Term): void {
  if (term !== none) throw invalid(`a forwarded request has the term 0: got ${term}`);
}

function checkReadId({ readId, context }: ReadIndex | ReadIndexResponse): void {
  checkNamed("readId", readId, context);
  if (readId === none && context === undefined) throw invalid("readId must be at least 1");
}

/** Checks a number of ours, or the bytes that another implementation has in its place. */
function checkNamed(name: string, value: number, context: Uint8Array | undefined): void {
  checkNumber(name, value);
  if (context === undefined) return;
  checkBytes("a context", context);
  if (value !== none) throw invalid(`${name} has a context beside it`);
}

function checkNumber(name: string, value: number): void {
  if (!isSafe(value)) throw invalid(`${name} must be a safe integer of at least 0`);
}

function checkArray(name: string, value: unknown): void {
  if (!Array.isArray(value)) throw invalid(`${name} must be an array`);
}

function checkBytes(name: string, value: Uint8Array): void {
  if (value instanceof Uint8Array) return;
  const got = shownForBytes(value, "encodeMessage and decodeMessage");
  throw invalid(`${name} must be a Uint8Array: got ${got}`);
}

function invalid(message: string): RaftError {
  return new RaftError("invalid_message", message);
}
