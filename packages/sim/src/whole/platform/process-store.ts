import {
  assembleStore,
  type Store,
  storeOn,
  type StorePlatform,
  type StoreProgram,
} from "@quorate/coordinate";
import type { NodeId, RaftError } from "@quorate/core";
import { Instance } from "@quorate/forming";
import { type Disk, type FormingEvent, openReplica, type Replica } from "@quorate/runtime";
import type { KvAnswer, KvQuery, StoreMember } from "@quorate/store";
import type { Draw } from "../../engine/draw.ts";
import type { Boot } from "../computers/computer.ts";
import { platformOf } from "../store/clients/platform.ts";
import { CheckedMember, type MemberOwner } from "./checked-member.ts";
import type { PlatformContext, Setup } from "./context.ts";
import { SimulatedEndpoint } from "./ports/endpoint.ts";
import { Relay, type Server } from "./relay.ts";

/** The process that opens a store, and receives what the library reports. */
interface StoreOwner extends Omit<Boot, "diskDeps">, MemberOwner {
  readonly number: number;
  readonly setup: Setup;
  readonly draw: Draw;
  readonly disk: Disk | undefined;
  onQuestion(): void;
  onOpened(origin: string, id: NodeId, incarnation: Uint8Array): void;
  onForming(event: FormingEvent): void;
  onWarning(error: unknown, job?: string): void;
}

/** A store that is open. A client has neither a member nor a replica. */
export interface OpenStore {
  readonly store: Store;
  readonly member?: StoreMember;
  readonly replica?: Replica<KvQuery, KvAnswer>;
}

/** The store of one process: what `openStore` assembles, on simulated ports and with checkers attached. */
export class ProcessStore {
  readonly opened: Promise<OpenStore>;
  /** Undefined unless the group forms itself. */
  instance: Instance<KvQuery, KvAnswer> | undefined;
  /** The member with its checkers. Undefined in a client. */
  checked: CheckedMember | undefined;
  /** The member as clients call it. Undefined until the store is open, and in a client. */
  server: Server | undefined;
  /** The activities that have not ended, each of which would keep a real process alive. */
  readonly activities: Set<object> = new Set();
  readonly #world: PlatformContext;
  readonly #owner: StoreOwner;

  constructor(world: PlatformContext, owner: StoreOwner) {
    this.#world = world;
    this.#owner = owner;
    this.opened = this.#open();
  }

  async #open(): Promise<OpenStore> {
    const [world, owner] = [this.#world, this.#owner];
    const { name, disk, setup } = owner;
    const platform: StorePlatform = {
      ...platformOf(owner.clock, owner.draw),
      ...(world.plan.hasProcesses && { processes: world.processesOf(name, disk !== undefined) }),
      jobs: {
        process: name,
        slotsOf: (period) => (time) => time - (time % Number(period)) + Number(period),
        print: (error, job) => owner.onWarning(error, job.name),
      },
      warn: (error) => owner.onWarning(error),
    };
    if (disk === undefined) return { store: this.#front(platform) };
    return assembleStore(
      {
        platform,
        applicationId: owner.number,
        uptime: world.plan.hasUptime ? setup.machine.uptime : undefined,
        front: (assembled) => this.#front(assembled),
      },
      async (program, member) => ({ replica: await this.#start(program, member, disk) }),
    );
  }

  #start(
    program: StoreProgram,
    member: StoreMember,
    disk: Disk,
  ): Promise<Replica<KvQuery, KvAnswer>> {
    const [world, owner] = [this.#world, this.#owner];
    const { plan } = world;
    const { life, clock, random, setup } = owner;
    const { clusterId, newestFormat } = setup;
    const older = newestFormat && { format: () => ({ used: 1, newest: newestFormat }) };
    const checked = (this.checked = new CheckedMember(world, owner, member));
    const options = {
      ...program,
      stateMachine: checked.stateMachine(program.stateMachine),
      companion: { ...checked.companion(program.companion), ...older },
      clusterId,
      disk,
      clock,
      random,
      tickMs: plan.tickMs,
      raft: { electionTimeoutTicks: 1000 / plan.tickMs },
      snapshotEveryCount: plan.snapshotEveryCount,
      snapshotTailCount: 5,
      segmentBytes: 16_384,
      reserveBytes: 0,
      flightRecorderBytes: 0,
    };
    if (plan.membership === "fixed") {
      const voters = Array.from({ length: plan.instanceCount }, (_, offset) => offset + 1);
      return openReplica({
        ...options,
        id: life.node,
        voters,
        network: world.network.network(life),
      });
    }
    this.instance = new Instance({
      ...plan.options,
      ...setup,
      ...options,
      host: owner.name,
      endpoint: new SimulatedEndpoint(world, owner),
      onForming: (event) => owner.onForming(event),
      warn: (error: RaftError) => owner.onWarning(error),
    });
    return this.instance.joined;
  }

  /** Makes the `Store` of the application, whose calls may be slow and whose activities are counted. */
  #front(platform: StorePlatform): Store {
    const hold: StorePlatform["hold"] = (activity) => {
      const held = { end: platform.hold?.(activity) };
      this.activities.add(held);
      return () => {
        this.activities.delete(held);
        held.end?.();
      };
    };
    this.server = this.checked;
    return storeOn({ ...platform, hold }, new Relay(this.#world, this.#owner, this.server));
  }
}
