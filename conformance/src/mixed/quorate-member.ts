import { createHash } from "node:crypto";
import {
  confStateOf,
  describeConfState,
  emptyStorage,
  foundingStorage,
  joiningSnapshot,
  type Message,
  type NodeId,
  RaftError,
  RaftNode,
  type Ready,
  snapshotAtStart,
  type Storage,
} from "quorate/core";
import { decodeMessage, encodeMessage } from "quorate/wire";
import type {
  Applied,
  FinishedRead,
  InitialState,
  Member,
  MemberStatus,
  Outcome,
  Request,
} from "./member.ts";

const nothing = new Uint8Array(0);

/** The methods that replicas use, and that the published types of `RaftNode` leave out. */
interface ReplicaMethods {
  readIndexInTerm(): number;
  commitNotices(): readonly Message[];
}

function hasReplicaMethods(node: RaftNode): node is RaftNode & ReplicaMethods {
  return "readIndexInTerm" in node && "commitNotices" in node;
}

/** What a node begins with. If the first members are in the log, it gets that from a founder of etcd's. */
function firstStorage({ voters, from }: InitialState): Storage {
  if (voters.length === 0) return { ...emptyStorage, snapshot: joiningSnapshot };
  if (from === "log") {
    const snapshot = snapshotAtStart(confStateOf(voters));
    return { ...emptyStorage, snapshot };
  }
  return foundingStorage(voters);
}

/** A node of this project, with memory for a disk. Its state is a digest of all commands. */
export class QuorateMember implements Member {
  readonly id: NodeId;
  readonly kind = "quorate";
  /** Another one for every start, so that a late answer matches no later read. */
  #seed: number;
  #node: RaftNode & ReplicaMethods;
  #readCount = 0;
  #digest: Uint8Array = nothing;
  /** The states of snapshots, by index. */
  readonly #states = new Map<number, Uint8Array>([[1, nothing]]);

  constructor(id: NodeId, beginning: InitialState, seed: number) {
    this.id = id;
    this.#seed = seed;
    const storage = firstStorage(beginning);
    this.#node = this.#start(storage, storage.snapshot?.index ?? 0);
  }

  get status(): MemberStatus {
    const { term, role, commitIndex, appliedIndex } = this.#node;
    return { term, isLeader: role === "leader", commitIndex, appliedIndex };
  }

  async ask(request: Request): Promise<Outcome> {
    let refusal: string | undefined;
    try {
      this.#serve(request);
    } catch (error) {
      if (!(error instanceof RaftError)) throw error;
      refusal = `${error.code}: ${error.message}`;
    }
    return { ...this.#settle(), refusal };
  }

  #start(storage: Storage, appliedIndex: number): RaftNode & ReplicaMethods {
    const seed = this.#seed++;
    const node = new RaftNode(this.id, [], {
      ...{ seed, storage, appliedIndex },
      forwardProposals: true,
      holdMessages: false,
      // The limit is so low that leaders often reach it, and can take no further read.
      pendingReadCountMax: 2,
    });
    if (!hasReplicaMethods(node)) throw new Error("RaftNode lacks the methods that replicas use");
    return node;
  }

  #restart(): void {
    const { snapshot, appliedIndex, lastIndex } = this.#node;
    const { term, vote, commitIndex, firstIndex } = this.#node.status();
    const { base } = this.#node.image().log;
    const entries = lastIndex < firstIndex ? [] : this.#node.entries(firstIndex, lastIndex);
    const hardState = { term, vote, commitIndex };
    this.#node = this.#start({ hardState, snapshot, base, entries }, appliedIndex);
  }

  #serve(request: Request): void {
    const node = this.#node;
    switch (request.kind) {
      case "tick":
        return node.tick();
      case "restart":
        return this.#restart();
      case "compact": {
        const snapshot = node.snapshotPoint();
        this.#states.set(snapshot.index, this.#digest);
        return node.compact(snapshot);
      }
      case "step": {
        const message = decodeMessage(request.bytes);
        if (message.kind === "install-snapshot") {
          this.#states.set(message.snapshot.index, message.data ?? nothing);
        }
        return node.step(message);
      }
      case "propose":
        node.propose(request.bytes);
        return undefined;
      case "read": {
        this.#readCount += 1;
        const readId = this.#readCount % 3 === 0 ? node.readIndex() : node.readIndexInTerm();
        this.#reads.set(readId, nameOf(request.bytes));
        return undefined;
      }
      case "change":
        node.proposeChange(request.change);
        return undefined;
      case "transfer":
        node.transferLeadership(request.to);
        return undefined;
    }
  }

  readonly #reads = new Map<number, string>();

  #settle(): Omit<Outcome, "refusal"> {
    const messages: Uint8Array[] = [];
    const applied: Applied[] = [];
    const reads: FinishedRead[] = [];
    while (this.#node.hasReady) {
      const ready = this.#node.ready();
      this.#node.accept(ready);
      this.#node.persisted(ready.number);
      for (const message of [...ready.messages, ...ready.messagesAfterPersist]) {
        messages.push(this.#send(message));
      }
      this.#apply(ready, applied);
      for (const { readId, index } of ready.reads) {
        const name = this.#reads.get(readId);
        this.#reads.delete(readId);
        if (index > 0 && name !== undefined) reads.push({ name, index });
      }
    }
    if (applied.at(-1)?.index === this.#node.lastIndex) {
      for (const notice of this.#node.commitNotices()) messages.push(this.#send(notice));
    }
    return { messages, applied, reads };
  }

  #send(message: Message): Uint8Array {
    if (message.kind !== "install-snapshot") return encodeMessage(message);
    this.#node.reportSnapshot(message.to, true);
    const data = this.#states.get(message.snapshot.index) ?? nothing;
    return encodeMessage({ ...message, data });
  }

  #apply({ snapshot, committed }: Ready, applied: Applied[]): void {
    if (snapshot !== undefined) {
      this.#digest = this.#states.get(snapshot.index) ?? nothing;
      this.#node.applied(snapshot.index);
    }
    for (const { kind, index, term, data } of committed) {
      if (kind === "command" && data.length > 0) {
        this.#digest = createHash("sha256").update(this.#digest).update(data).digest();
      }
      this.#node.applied(index);
      const configuration = describeConfState(this.#node.confState);
      applied.push({ index, term, digest: nameOf(this.#digest), configuration });
    }
  }
}

/** Bytes as text, to compare them. */
export function nameOf(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString("hex");
}
