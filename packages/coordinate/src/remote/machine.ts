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

/** The state machine of a member on another thread. It can be read, but only its replica changes it. */
export class RemoteMachine extends StoreMachine {
  override readonly snapshots: MemorySnapshots = {
    kind: "memory",
    save: () => this.#remote.ask("machineSnapshot", []) ?? refuse(),
    restore: refuse,
  };
  readonly #remote: Remote<MemberProtocol>;
  readonly #facts: RemoteFacts;
  readonly #admin: () => Admin;

  constructor(remote: Remote<MemberProtocol>, facts: RemoteFacts, admin: () => Admin) {
    super();
    this.#remote = remote;
    this.#facts = facts;
    this.#admin = admin;
  }

  /** A copy of the whole state. */
  override get view(): View | undefined {
    const chunks = this.#remote.ask("machineSnapshot", []);
    return chunks && viewOfSnapshot(chunks);
  }

  override get admin(): Admin {
    return this.#admin();
  }

  override get format(): number {
    return this.#figures.format;
  }

  override get appliedIndex(): LogIndex {
    return this.#figures.appliedIndex;
  }

  override get sizeBytes(): number {
    return this.#figures.sizeBytes;
  }

  override get isBlank(): boolean {
    return this.#figures.isBlank;
  }

  override get keyCount(): number {
    return this.#figures.keyCount;
  }

  override get objectBytes(): number {
    return this.#figures.objectBytes;
  }

  override memoryBytes(): number {
    return this.#figures.memoryBytes;
  }

  override figures(): MachineFigures["figures"] {
    return this.#figures.figures;
  }

  override query(query: KvQuery): KvAnswer {
    return this.#remote.ask("query", [query]);
  }

  override digest(): Uint8Array {
    return this.#remote.ask("digest", []);
  }

  override apply(): never {
    return refuse();
  }

  override applyNow(): never {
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
