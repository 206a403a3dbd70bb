import { type LogIndex, RaftError } from "@quorate/core";
import type { MemorySnapshots } from "@quorate/runtime";
import {
  type Admin,
  type KvAnswer,
  type KvQuery,
  StoreMachine,
  type View,
  viewOfSnapshot,
} from "@quorate/store";
import type { Remote } from "../link/link.ts";
import type { RemoteFacts } from "./facts.ts";
import type { MachineFigures, MemberProtocol } from "./protocol.ts";

/** The methods that need no state of their own, and so work as they are. */
type Stateless = "commandFlaw" | "frees";
/** What only the member's own thread uses. None of these is published. */
type Admission = "budget" | "fitsWhenFull" | "mayUseReserve" | "addsMemory";
type Upkeep = "needsPruning" | "prune" | "prunesAtOnce" | "rewind" | "verify";
type InnerState = "hasGranted" | "implicit" | "isChanging" | "revision" | "windowBytes";

/**
 * The state machine of a member on another thread. It can be read, but only its replica changes it. A member's
 * `machine` is a `StoreMachine`, so it is an instance of that class, but has none of its state.
 *
 * Each view copies the whole state. Of our own code, only the snapshots and hashes of etcd's API take one.
 * Once the store is closed, only the figures are left.
 */
export class RemoteMachine implements Omit<
  StoreMachine,
  Stateless | Admission | Upkeep | InnerState
> {
  static {
    Object.setPrototypeOf(this.prototype, StoreMachine.prototype);
  }

  readonly snapshots: MemorySnapshots = {
    kind: "memory",
    save: () => this.#remote.ask("machineSnapshot", []) ?? refuse(),
    restore: refuse,
  };
  readonly #remote: Remote<MemberProtocol>;
  readonly #facts: RemoteFacts;
  readonly #admin: () => Admin;

  constructor(remote: Remote<MemberProtocol>, facts: RemoteFacts, admin: () => Admin) {
    this.#remote = remote;
    this.#facts = facts;
    this.#admin = admin;
  }

  /** A copy of the whole state. */
  get view(): View | undefined {
    const chunks = this.#remote.ask("machineSnapshot", []);
    return chunks && viewOfSnapshot(chunks);
  }

  get admin(): Admin {
    return this.#admin();
  }

  get format(): number {
    return this.#figures.format;
  }

  get appliedIndex(): LogIndex {
    return this.#figures.appliedIndex;
  }

  get sizeBytes(): number {
    return this.#figures.sizeBytes;
  }

  get isBlank(): boolean {
    return this.#figures.isBlank;
  }

  get keyCount(): number {
    return this.#figures.keyCount;
  }

  get objectBytes(): number {
    return this.#figures.objectBytes;
  }

  memoryBytes(): number {
    return this.#figures.memoryBytes;
  }

  figures(): MachineFigures["figures"] {
    return this.#figures.figures;
  }

  query(query: KvQuery): KvAnswer {
    return this.#remote.ask("query", [query]);
  }

  digest(): Uint8Array {
    return this.#remote.ask("digest", []);
  }

  apply(): never {
    return refuse();
  }

  applyNow(): never {
    return refuse();
  }

  get #figures(): MachineFigures {
    return this.#facts.recent("machineFacts");
  }
}

/** Throws for a use that only the member's own replica may make. */
export function refuse(): never {
  throw new RaftError("busy", "the replica of the store is using this state machine");
}
