import { assert, type NodeId } from "@quorate/core";
import { openReplica, type Replica, type ReplicaOptions } from "@quorate/runtime";
import type { ManualClock } from "@quorate/runtime/testing";
import type { MemoryDisk } from "@quorate/wal/testing";
import {
  MemoryGroup,
  type MemoryProcess,
  replicaOptionsOf,
} from "../../runtime/test/memory-group.ts";
import type { KvAnswer, KvQuery } from "../src/machine/machine.ts";
import { StoreMember } from "../src/member/member.ts";
import type { StoreMemberOptions } from "../src/member/options.ts";

type Options = Partial<StoreMemberOptions>;

/** One member, as it runs. */
export interface Running {
  readonly id: NodeId;
  readonly store: StoreMember;
  readonly replica: Replica<KvQuery, KvAnswer>;
  readonly disk: MemoryDisk;
}

/** Members of a store, by default three. A member that starts again keeps its disk, unless given another. */
export class Members extends MemoryGroup<
  Running,
  [options?: Options, disk?: MemoryDisk | undefined]
> {
  readonly #voters: readonly NodeId[];
  /** The sizes of the logs of members that start from now on. */
  sizes: Pick<
    ReplicaOptions<KvQuery, KvAnswer>,
    "segmentBytes" | "logCountMax" | "memoryBytesMax"
  > = {
    segmentBytes: 16 * 1024,
  };

  constructor(clock?: ManualClock, voters: readonly NodeId[] = [1, 2, 3]) {
    super((...args) => this.#open(...args), {
      clock,
      close: ({ store }) => store.close(),
      statusOf({ replica }) {
        const status = replica.status();
        return status.state === "running" ? status : undefined;
      },
    });
    this.#voters = voters;
  }

  static async ready(options: Options = {}, ids: readonly NodeId[] = [1, 2, 3]): Promise<Members> {
    const members = new Members();
    for (const id of ids) await members.start(id, options);
    await members.run(4000);
    return members;
  }

  /** The members that have not stopped. */
  get all(): Running[] {
    return this.nodes.filter(({ replica }) => replica.status().state === "running");
  }

  override get followers(): [Running, Running] {
    const [one, other] = super.followers;
    assert(one !== undefined && other !== undefined, "two members follow");
    return [one, other];
  }

  async #open(
    process: MemoryProcess,
    options?: Options,
    disk = process.disks.main,
  ): Promise<Running> {
    const { id, clock, disks } = process;
    disks.main = disk;
    const store = new StoreMember({ clock, ...options });
    const replica = await openReplica({
      ...replicaOptionsOf(process),
      voters: this.#voters,
      stateMachine: store.stateMachine,
      companion: store.companion,
      ...this.sizes,
      snapshotTailCount: 0,
      handOverTimeoutMs: 0,
    });
    return { id, store, disk, replica };
  }
}
