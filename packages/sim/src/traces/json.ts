import {
  type Entry,
  idOf,
  type LogIndex,
  type Message,
  type NodeId,
  type Ready,
  type Snapshot,
  type Status,
} from "@quorate/core";
import type { Observer } from "../checking/checker.ts";

/** The version of the format. It increases if a line changes its meaning, but not for new kinds or fields. */
const formatVersion = 1;

/**
 * Writes every event of a run as a line of JSON, with everything that a tool needs to draw the run.
 *
 * The first line is `{"kind":"trace","version":1}`. Every other has a `kind`, a `time` (a tick is 100), and
 * `node` if it is about one node. An *id* is `{"term","index"}`, an *entry* is an id with `kind` and `data`,
 * and a *message* has the fields of `Message`. Bytes are in hexadecimal. Skip unknown kinds and fields.
 *
 * - `started`: a node starts or restarts, with `status`, and the entries of its `log`.
 * - `crashed`: its power fails.
 * - `stepped`: a step has changed the fields in `status`.
 * - `truncated`: the node has removed the ids in `removed`.
 * - `appended`: it has added `entries`.
 * - `elected`: it has become the leader of `term`.
 * - `committed`: its commit index has passed the ids in `entries`.
 * - `received`: it has taken in a `message`, which has its `number` from `sent`.
 * - `readied`: its host has taken a Ready, with `number`, `snapshot` and `hardState` if any, `entries` and
 *   `committed` as ids, `mustSync`, `messageCount`, `messageAfterPersistCount` and `reads`.
 * - `persisted`: the node has learned that writes are durable up to `persistedIndex`.
 * - `sent`: a `message` leaves, with a `number` from 1 on.
 * - `applied`: the state machine has applied the ids in `entries`.
 * - `snapshotted`, `restored`: the host has taken or restored a `snapshot`, which is an id with `confState`.
 * - `acknowledged`: a client has learned that the id in `entry` is committed.
 * - `read-started`, `read-ended`: a `read` begins, or ends with an `index`, which is 0 if it has failed.
 * - `ended`: the `nodes` have converged.
 *
 * Within a step, the lines from `stepped` to `received` come in this order. A message that is never received
 * was lost or is late, and one that is received several times was duplicated.
 */
export class JsonTrace implements Observer {
  readonly #write: (line: string) => void;
  /** The number of each message that was sent: the same object arrives. */
  readonly #numbers = new WeakMap<Message, number>();
  #sentCount = 0;
  #now = 0;

  /** `write` receives each line as it happens, without a line break. */
  constructor(write: (line: string) => void) {
    this.#write = write;
    this.#write(JSON.stringify({ kind: "trace", version: formatVersion }));
  }

  advanced(now: number): void {
    this.#now = now;
  }

  started(status: Status, log: readonly Entry[]): void {
    this.#line("started", status.id, {
      status: changesOf(undefined, status),
      log: log.map(entryOf),
    });
  }

  crashed(node: NodeId): void {
    this.#line("crashed", node, {});
  }

  received(_before: Status, after: Status, message: Message): void {
    const number = this.#numbers.get(message);
    this.#line("received", after.id, { number, message: messageOf(message) });
  }

  readied(status: Status, ready: Ready): void {
    const { number, snapshot, hardState, mustSync, reads } = ready;
    this.#line("readied", status.id, {
      number,
      snapshot,
      hardState,
      entries: ready.entries.map(idOf),
      mustSync,
      messageCount: ready.messages.length,
      messageAfterPersistCount: ready.messagesAfterPersist.length,
      committed: ready.committed.map(idOf),
      reads,
    });
  }

  persisted(status: Status): void {
    this.#line("persisted", status.id, { persistedIndex: status.persistedIndex });
  }

  stepped(before: Status, after: Status): void {
    const status = changesOf(before, after);
    if (Object.keys(status).length > 0) this.#line("stepped", after.id, { status });
  }

  appended(status: Status, log: readonly Entry[], after: LogIndex): void {
    this.#line("appended", status.id, { entries: log.slice(after).map(entryOf) });
  }

  truncated(_before: Status, after: Status, removed: readonly Entry[]): void {
    this.#line("truncated", after.id, { removed: removed.map(idOf) });
  }

  elected(status: Status): void {
    this.#line("elected", status.id, { term: status.term });
  }

  committed(status: Status, log: readonly Entry[], after: LogIndex): void {
    this.#line("committed", status.id, { entries: log.slice(after, status.commitIndex).map(idOf) });
  }

  applied(node: NodeId, entries: readonly Entry[]): void {
    this.#line("applied", node, { entries: entries.map(idOf) });
  }

  snapshotted(node: NodeId, snapshot: Snapshot): void {
    this.#line("snapshotted", node, { snapshot });
  }

  restored(node: NodeId, snapshot: Snapshot): void {
    this.#line("restored", node, { snapshot });
  }

  sent(message: Message): void {
    this.#sentCount += 1;
    this.#numbers.set(message, this.#sentCount);
    const number = this.#sentCount;
    this.#line("sent", message.from, { number, message: messageOf(message) });
  }

  acknowledged(entry: Entry): void {
    this.#line("acknowledged", undefined, { entry: idOf(entry) });
  }

  readStarted(read: number): void {
    this.#line("read-started", undefined, { read });
  }

  readEnded(read: number, index: LogIndex): void {
    this.#line("read-ended", undefined, { read, index });
  }

  ended(logs: ReadonlyMap<NodeId, readonly Entry[]>): void {
    this.#line("ended", undefined, { nodes: [...logs.keys()] });
  }

  #line(kind: string, node: NodeId | undefined, fields: object): void {
    this.#write(JSON.stringify({ time: this.#now, kind, node, ...fields }));
  }
}

/** The fields of a status that changed since `before`; all of them if there is no `before`. */
function changesOf(before: Status | undefined, after: Status): object {
  const old = new Map<string, unknown>(Object.entries(before ?? {}));
  const changes = Object.entries(after).filter(
    ([name, value]) => name !== "id" && JSON.stringify(old.get(name)) !== JSON.stringify(value),
  );
  return Object.fromEntries(changes);
}

function messageOf(message: Message): object {
  switch (message.kind) {
    case "append-entries":
      return { ...message, entries: message.entries.map(entryOf) };
    case "propose":
      return { ...message, commands: message.commands.map((bytes) => bytes.toHex()) };
    default:
      return message;
  }
}

function entryOf({ term, index, kind, data }: Entry): object {
  return { term, index, kind, data: data.toHex() };
}
