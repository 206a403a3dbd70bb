import { expected, type NodeId } from "@quorate/core";
import { allEnded, type Replica, type ReplicaEvent } from "@quorate/runtime";
import type { GroupId } from "../api/ids.ts";
import type { CopyOptions, Links } from "../api/links.ts";
import type { GroupRecord } from "../catalog/state.ts";
import type { Journals } from "../observe/journals.ts";
import { LeaderReturn, type LeaderReturnDeps } from "../placement/leader-return.ts";
import { Mover, type MoverDeps } from "../placement/mover.ts";
import type { MemoryShare, SharedMemory } from "./memory.ts";

/** What an open copy works with. */
export interface OpenCopyDeps extends MoverDeps, LeaderReturnDeps {
  readonly links: Links;
  readonly memory: SharedMemory;
  readonly journals: Journals;
}

/** The options of a copy that its host does not provide. */
export type CopySetup = CopyOptions<unknown, unknown>;

/** The replica of a copy, and what it does for placement while it leads. */
export class OpenCopy {
  readonly replica: Replica<unknown, unknown>;
  readonly #end: () => void;
  readonly #mover: Mover;
  readonly #leaderReturn: LeaderReturn;
  #group: GroupRecord | undefined;
  #isLeader = false;

  /** Rejects like `openReplica`. */
  static async open(group: GroupRecord, setup: CopySetup, deps: OpenCopyDeps): Promise<OpenCopy> {
    const { links, memory, clock, journals } = deps;
    let replica: Replica<unknown, unknown> | undefined;
    const share = memory.share(() => clock.defer(() => void replica?.snapshot().catch(expected)));
    const { isMemoryFull } = setup;
    try {
      replica = await journals.begin(group, setup.observer, (observer) =>
        links.openCopy(group.id, {
          ...setup,
          observer,
          onMemoryUse: share.onUse,
          isMemoryFull: () => memory.isFull || isMemoryFull?.() === true,
        }),
      );
    } catch (error) {
      share.end();
      throw error;
    }
    return new OpenCopy(group.id, replica, share, deps);
  }

  private constructor(
    id: GroupId,
    replica: Replica<unknown, unknown>,
    share: MemoryShare,
    deps: OpenCopyDeps,
  ) {
    this.replica = replica;
    this.#end = () => {
      share.end();
      deps.journals.end(id);
    };
    this.#mover = new Mover(replica, deps);
    this.#leaderReturn = new LeaderReturn(replica, deps);
    replica.subscribe((event) => this.#onEvent(event));
    const { role, term } = replica.status();
    this.#onEvent({ kind: "role-changed", role, term });
  }

  /** What the catalog says from now on; undefined if there is nothing more to do for it. */
  follow(group: GroupRecord | undefined): void {
    this.#group = group;
    this.#mover.follow(this.#isLeader ? group : undefined);
    this.#leaderReturn.follow(group);
  }

  /** Called when `host` can be reached again. */
  onBack(host: NodeId): void {
    this.#leaderReturn.onBack(host);
  }

  /** Never rejects: a replica that cannot be closed well has failed, and has said so. */
  async close(): Promise<void> {
    this.follow(undefined);
    await allEnded([this.replica.close()]);
    this.#end();
  }

  #onEvent(event: ReplicaEvent): void {
    this.#leaderReturn.onEvent(event);
    if (event.kind === "failed" || event.kind === "removed") this.#isLeader = false;
    else if (event.kind === "role-changed") this.#isLeader = event.role === "leader";
    else return;
    this.follow(event.kind === "role-changed" ? this.#group : undefined);
  }
}
