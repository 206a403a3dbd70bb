import { assert, type NodeId } from "@quorate/core";
import { openReplica, type Replica, type ReplicaOptions } from "@quorate/runtime";
import { LoopbackHub, ManualClock, SeededRandom } from "@quorate/runtime/testing";
import { MemoryDisk } from "@quorate/wal/testing";
import { VirtualTime } from "../../runtime/test/virtual-time.ts";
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

/** Three members of a store in one thread, on a clock that moves only when a test says so. */
export class Members extends VirtualTime {
  readonly hub: LoopbackHub;
  readonly #running = new Map<NodeId, Running>();
  readonly #voters: readonly NodeId[];
  #startCount = 0;
  /** The sizes of the logs of members that start from now on. */
  sizes: Pick<ReplicaOptions<KvQuery, KvAnswer>, "segmentBytes" | "logCountMax"> = {
    segmentBytes: 16 * 1024,
  };

  constructor(clock: ManualClock = new ManualClock(), voters: readonly NodeId[] = [1, 2, 3]) {
    super(clock);
    this.hub = new LoopbackHub(clock);
    this.#voters = voters;
  }

  static async ready(options: Options = {}, ids: readonly NodeId[] = [1, 2, 3]): Promise<Members> {
    const members = new Members();
    for (const id of ids) await members.start(id, options);
    await members.run(4000);
    return members;
  }

  /** Starts `id`, or stops it and starts it again: on `left`, if that is given. */
  async start(id: NodeId, options: Options = {}, left?: MemoryDisk): Promise<Running> {
    const { clock } = this;
    const old = this.#running.get(id);
    if (old !== undefined) await this.done(old.store.close());
    const disk = left ?? old?.disk ?? new MemoryDisk();
    const store = new StoreMember({ clock, ...options });
    const opening = openReplica({
      id,
      voters: this.#voters,
      clusterId: "test",
      stateMachine: store.stateMachine,
      companion: store.companion,
      disk,
      network: this.hub.network(id),
      clock,
      random: new SeededRandom(++this.#startCount),
      ...this.sizes,
      snapshotTailCount: 0,
      flightRecorderBytes: 0,
      handOverTimeoutMs: 0,
    });
    const running = { id, store, disk, replica: await this.done(opening) };
    this.#running.set(id, running);
    return running;
  }

  /** Those that have not stopped. */
  get all(): Running[] {
    return [...this.#running.values()].filter(
      ({ replica }) => replica.status().state === "running",
    );
  }

  get leader(): Running {
    const leader = this.all.find(({ replica }) => replica.status().role === "leader");
    assert(leader !== undefined, "somebody leads");
    return leader;
  }

  get followers(): [Running, Running] {
    const [one, other] = this.all.filter((member) => member !== this.leader);
    assert(one !== undefined && other !== undefined, "two follow");
    return [one, other];
  }
}
