import {
  MemberConnection,
  MemberServer,
  type MemberStart,
  runMember,
  type RunningMember,
  type Store,
  storeOn,
  storeOverMember,
  type StorePlatform,
  type StoreProgram,
} from "@quorate/coordinate";
import type { NodeId, RaftError } from "@quorate/core";
import { Instance } from "@quorate/forming";
import { type Disk, type FormingEvent, openReplica, type Replica } from "@quorate/runtime";
import type { KvAnswer, KvQuery, Operation, StoreMember } from "@quorate/store";
import type { Draw } from "../../../src/engine/draw.ts";
import { keepsDefaults } from "../../../src/plan/defaults.ts";
import type { Boot } from "../../../src/whole/computers/computer.ts";
import { CheckedTable, checkReading } from "../../../src/whole/store/checkers/counter-table.ts";
import { platformOf } from "../../../src/whole/store/clients/platform.ts";
import { CheckedMember, type MemberOwner } from "./checked-member.ts";
import { hasBackups, type PlatformContext, type Setup } from "./context.ts";
import { SimulatedEndpoint } from "./ports/endpoint.ts";
import { Relay, type Server } from "./relay.ts";
import type { EventLoop } from "./thread/event-loop.ts";
import { linksBetween, type Sides } from "./thread/links.ts";

/** The process that opens a store, and receives what the library reports. */
interface StoreOwner extends Omit<Boot, "diskDeps" | "timing">, MemberOwner {
  readonly number: number;
  readonly setup: Setup;
  readonly draw: Draw;
  readonly disk: Disk | undefined;
  /** The event loops of the two sides, which are the same unless the member has a thread of its own. */
  readonly loops: Sides<EventLoop>;
  readonly isExiting: boolean;
  /** Blocks the application's event loop. */
  block(ms: number): void;
  /** Ends the member's thread. */
  endThread(): void;
  /** The member has started on its own thread. The application has yet to hear of it. */
  onRunning(replica: Replica<KvQuery, KvAnswer>): void;
  onWrite(operation: Operation): void;
  onQuestion(): void;
  onOpened(origin: string, id: NodeId, incarnation: Uint8Array): void;
  onForming(event: FormingEvent): void;
  onWarning(error: unknown, job?: string): void;
}

/** A store that is open. A client has no member, and only a member on the same thread has a `replica`. */
export interface OpenStore {
  readonly store: Store;
  readonly member?: StoreMember;
  readonly replica?: Replica<KvQuery, KvAnswer>;
}

/** The store of one process: it starts as in `openStore`, on simulated ports and with checkers attached. */
export class ProcessStore {
  readonly opened: Promise<OpenStore>;
  /** Undefined unless the group forms itself. */
  instance: Instance<KvQuery, KvAnswer> | undefined;
  /** Undefined unless the member has a thread of its own. */
  connection: MemberConnection<undefined> | undefined;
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
    const { disk, loops } = this.#owner;
    const platform = this.#platformOf(loops.application, (error) => this.#owner.onWarning(error));
    if (disk === undefined) return { store: this.#front(platform, undefined) };
    const hasThread = loops.application !== loops.member;
    const running = await (hasThread
      ? this.#runOnThread(platform, disk)
      : this.#runHere(platform, disk));
    const { member, replica } = running;
    const own = hasThread ? this.checked?.over({ loop: loops.application, member }) : this.checked;
    const front = (assembled: StorePlatform): Store => this.#front(assembled, own);
    const store = await storeOverMember({ platform, front }, running);
    return { store, member, ...(!hasThread && { replica }) };
  }

  /** Runs the member on the event loop of `platform`. The server of a link has more to offer it. */
  #runHere(platform: StorePlatform, disk: Disk, offered?: MemberStart): Promise<RunningMember> {
    const { number, setup } = this.#owner;
    const uptime = this.#world.plan.hasUptime ? setup.machine.uptime : undefined;
    return runMember({ platform, applicationId: number, uptime }, async (program, member) => {
      const starting = this.#start(program, member, disk, offered?.warn);
      if (this.instance !== undefined) offered?.onInstance(this.instance);
      return { replica: await starting };
    });
  }

  /** Runs the member behind a link, as `openStore` does with a worker thread. */
  #runOnThread(platform: StorePlatform, disk: Disk): Promise<RunningMember> {
    const [world, owner] = [this.#world, this.#owner];
    const { loops } = owner;
    const links = linksBetween(world.timeline, loops, (ms) => {
      world.count("question-unanswered");
      owner.block(ms);
    });
    void new MemberServer(links.member, loops.member.clock, async (_, offered) => {
      const running = await this.#runHere(
        this.#platformOf(loops.member, offered.warn),
        disk,
        offered,
      );
      if (owner.life.isAlive) owner.onRunning(running.replica);
      return running;
    });
    this.connection = new MemberConnection(links.application, {
      clock: platform.clock,
      newAbortController: () => platform.newAbortController(),
      warn: (warning) => owner.onWarning(warning),
      mayEnd: false,
      release: async () => owner.endThread(),
    });
    return this.connection.open(undefined);
  }

  #platformOf({ clock }: EventLoop, warn: (error: unknown) => void): StorePlatform {
    const [world, owner] = [this.#world, this.#owner];
    const { name, disk } = owner;
    return {
      ...platformOf(clock, owner.draw),
      ...(world.plan.hasProcesses && { processes: world.processesOf(name, disk !== undefined) }),
      jobs: {
        process: name,
        slotsOf: (period) => (time) => time - (time % Number(period)) + Number(period),
        print: (error, job) => owner.onWarning(error, job.name),
      },
      warn,
    };
  }

  #start(
    program: StoreProgram,
    member: StoreMember,
    disk: Disk,
    warn = (error: RaftError): void => this.#owner.onWarning(error),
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
      buffers: world.network.buffers,
      tickMs: plan.tickMs,
      raft: { electionTimeoutTicks: 1000 / plan.tickMs },
      snapshotEveryCount: plan.snapshotEveryCount,
      ...(!keepsDefaults(plan.seed) && {
        snapshotTailCount: 5,
        segmentBytes: 16_384,
        reserveBytes: 0,
        flightRecorderBytes: 0,
      }),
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
      expectsReplacements: true,
      backupTarget: hasBackups(plan, setup) ? setup.target.portOf(life) : undefined,
      backupSetting: setup.target.setting,
      endpoint: new SimulatedEndpoint(world, owner),
      onForming: (event) => owner.onForming(event),
      warn,
    });
    return this.instance.joined;
  }

  /** Makes the `Store` of the application, whose calls may be slow and whose activities are counted. */
  #front(platform: StorePlatform, own: Server | undefined): Store {
    const hold: StorePlatform["hold"] = (activity) => {
      const held = { end: platform.hold?.(activity) };
      this.activities.add(held);
      return () => {
        this.activities.delete(held);
        held.end?.();
      };
    };
    this.server = this.checked;
    const open = platform.counterTable;
    const counterTable = open && (() => this.#checkedTable(open));
    const writeAfter = platform.writeAfter && this.#checkedWriteAfter(platform.writeAfter);
    const relay = new Relay(this.#world, this.#owner, own);
    return storeOn({ ...platform, hold, counterTable, writeAfter }, relay);
  }

  /** Such a write does not pass the relay, and its caller never learns whether it was applied. */
  #checkedWriteAfter(
    writeAfter: NonNullable<StorePlatform["writeAfter"]>,
  ): StorePlatform["writeAfter"] {
    return (tickets, operation) => {
      this.#owner.group.writes.called({ kind: "write", operation });
      return writeAfter(tickets, operation);
    };
  }

  async #checkedTable(
    open: NonNullable<StorePlatform["counterTable"]>,
  ): Promise<CheckedTable | undefined> {
    const table = await open();
    return (
      table &&
      new CheckedTable(table.memory, (key, reading) =>
        this.#world.check(() => checkReading(this.#owner.group.reference, key, reading)),
      )
    );
  }
}
