import {
  assembleStore,
  type Store,
  storeOn,
  type StorePlatform,
  type StoreProgram,
} from "@quorate/coordinate";
import type { NodeId, RaftError } from "@quorate/core";
import { Instance } from "@quorate/forming";
import {
  type Disk,
  type FormingEvent,
  openReplica,
  type Replica,
  type StateMachine,
} from "@quorate/runtime";
import type { KvAnswer, KvQuery, StoreMember } from "@quorate/store";
import type { Draw } from "../../engine/draw.ts";
import { digestOf } from "../checkers/one-log.ts";
import type { Boot } from "../computers/computer.ts";
import { textOf } from "../store/checkers/call.ts";
import { platformOf } from "../store/clients/platform.ts";
import type { Group } from "./checkers/origins.ts";
import type { PlatformContext, Setup } from "./context.ts";
import { SimulatedEndpoint } from "./ports/endpoint.ts";
import { Relay, type Server } from "./relay.ts";

/** The process that opens a store, and receives what the library reports. */
interface StoreOwner extends Omit<Boot, "diskDeps"> {
  readonly number: number;
  readonly name: string;
  readonly setup: Setup;
  readonly draw: Draw;
  readonly group: Group;
  readonly disk: Disk | undefined;
  readonly endings: Set<() => void>;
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
    if (disk === undefined) return { store: this.#front(platform, undefined) };
    return assembleStore(
      {
        platform,
        applicationId: owner.number,
        uptime: world.plan.hasUptime ? setup.machine.uptime : undefined,
        front: (assembled, member) => this.#front(assembled, member),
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
    const options = {
      ...program,
      stateMachine: this.#checked(program.stateMachine, member),
      companion: { ...program.companion, ...older },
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
  #front(platform: StorePlatform, raw: StoreMember | undefined): Store {
    const { life, endings } = this.#owner;
    const hold: StorePlatform["hold"] = (activity) => {
      const held = { end: platform.hold?.(activity) };
      this.activities.add(held);
      return () => {
        this.activities.delete(held);
        held.end?.();
      };
    };
    this.server = raw && { life, raw, endings };
    return storeOn({ ...platform, hold }, new Relay(this.#world, this.#owner, this.server));
  }

  /**
   * Wraps `machine`, so that the checkers see each entry first, and then compare the member with
   * the model.
   */
  #checked(
    machine: StateMachine<KvQuery, KvAnswer>,
    member: StoreMember,
  ): StateMachine<KvQuery, KvAnswer> {
    const world = this.#world;
    return {
      ...digestOf(machine),
      snapshots: machine.snapshots,
      mayGoBack: () => machine.mayGoBack?.() === true,
      query: (query) => machine.query(query),
      apply: (entries) => {
        const { group } = this.#owner;
        world.check(() => {
          for (const { command } of entries.flatMap((entry) => world.checkers.take(group, entry))) {
            world.tell(() => `applied: ${textOf(command)}`);
            if (command.kind === "expire") world.count("store-expire");
          }
        });
        const compare = (results: readonly Uint8Array[]): readonly Uint8Array[] => {
          const last = entries.at(-1);
          const { view, keyCount } = member.machine;
          if (last === undefined || view === undefined) return results;
          world.check(() => group.compare(last.index, view.revision, keyCount));
          return results;
        };
        const results = machine.apply(entries);
        return "then" in results ? results.then(compare) : compare(results);
      },
    };
  }
}
