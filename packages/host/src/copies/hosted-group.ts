import { asError, assert, isDiskFull, type NodeId, none, RaftError } from "@quorate/core";
import { isPassingDiskError } from "@quorate/wal";
import {
  type Context,
  createLog,
  type Disk,
  type FileTrouble,
  type GivenMachine,
  innerOf,
  type LogContent,
  type MachinePlace,
  newIncarnation,
  type Random,
  type Replica,
  type ReplicaEvent,
  Scope,
  StopSignal,
  writeLog,
} from "@quorate/runtime";
import { clusterIdBytesMax, decodeUtf8, encodeUtf8 } from "@quorate/wire";
import type { GroupPlace } from "../api/groups.ts";
import type { GroupLimits } from "../api/host.ts";
import type { GroupId } from "../api/ids.ts";
import type { CopyFailureListener } from "../api/options.ts";
import type { HostStatus } from "../api/status.ts";
import { isRetired } from "../catalog/retirement.ts";
import {
  copyOn,
  type CopyRecord,
  type GroupRecord,
  hostsOf,
  isGone,
  nameOf,
  type NameRecord,
} from "../catalog/state.ts";
import { isDamage } from "../observe/damage.ts";
import type { Semaphore } from "../placement/semaphore.ts";
import { aboutCopy } from "../routing/errors.ts";
import { type Directories, directoryOf } from "./directories.ts";
import type { Endings } from "./endings.ts";
import type { Machines, TakenMachine } from "./machines.ts";
import { type CopySetup, OpenCopy, type OpenCopyDeps } from "./open-copy.ts";
import type { HostWarnings } from "./warnings.ts";

/** How long opening a copy may take before that is reported, in milliseconds. */
const openingMsMax = 120_000;
/** The pause after a transient error has kept a directory from being removed, in milliseconds. */
const removalRetryMs = 1000;

/** What the program has said about a group. */
export interface Definition {
  readonly stateMachine: GivenMachine<unknown, unknown>;
  readonly limits: GroupLimits;
  /** The context of the call that gave the state machine. The copies of the group run in it. */
  readonly context: Context;
}

/** What a group on a host works with. */
export interface GroupDeps extends OpenCopyDeps {
  readonly id: NodeId;
  readonly clusterId: string;
  readonly random: Random;
  readonly directories: Directories;
  readonly machines: Machines;
  readonly endings: Endings;
  readonly warnings: HostWarnings;
  /** Limits how many directories of the host are created, opened or removed at a time. No task waits for another host. */
  readonly diskWork: Semaphore;
  /** Aborted when the host closes. */
  readonly signal: StopSignal;
  /** The groups that wait for something which may never come, with the time at which they began to. */
  readonly waiting: Map<HostedGroup, number>;
  /** What the option `groups` says. May throw. */
  definitionOf(named: NameRecord): Definition | undefined;
  /** What the options `groups` and `limits` say about a group's limits. Undefined if `groups` fails. */
  limitsOf(named: NameRecord): GroupLimits | undefined;
  /** For how long a lease may rest on a copy after it has stopped, in milliseconds. */
  leaseMsMax(limits: GroupLimits | undefined): number;
  readonly onCopyFailed: CopyFailureListener | undefined;
  onOpened(group: HostedGroup): void;
  /** Nothing is left of `group` on this host. */
  onGone(group: HostedGroup): void;
  /** Has all logs of the host checked, and resolves once no more of them are being deleted. Never rejects. */
  followDeletion(): Promise<void>;
}

/**
 * One group as a host sees it. Whenever the catalog or the program says something new, it makes the copy and
 * the directories here follow, one step at a time. Each step follows from the catalog and the disk alone, so
 * a crash between two of them needs no recovery.
 */
export class HostedGroup implements GroupPlace {
  readonly id: GroupId;
  name: string;
  hosts: readonly NodeId[] = [];
  isProvisional = true;
  definition: Definition | undefined;
  /** Why the copy here does not run. */
  failure: Error | undefined;
  /** What this group waits for, while it is in `waiting`. */
  waitsFor: "program" | "replacement" | "disk" | "machine" | "predecessor" | undefined;
  /**
   * How many times the usual pause passes before a failed copy is tried again. A transient error may well be
   * permanent, and each copy that is accepted and declined again is work for all hosts. So it doubles with
   * each such copy, until one opens.
   */
  pauseFactor = 1;
  readonly #deps: GroupDeps;
  readonly #listeners = new Set<() => void>();
  /** The copy that `#machine`, `#open` and `failure` belong to. */
  #node: NodeId = none;
  #machine: TakenMachine | undefined;
  #open: OpenCopy | undefined;
  /** Set while the copy is being opened, which can take long if its log has to be repaired. */
  #opening: StopSignal | undefined;
  /** Whether a copy has failed before it could join, as any other would. */
  #isUnfit = false;
  /** Whether the copy has failed because its files were deleted. */
  #isDeleted = false;
  /** Whether the copy has failed, and is to be replaced by a new one. */
  #isDiscarded = false;
  #isDue = false;
  #working: Promise<void> | undefined;
  /** Whether a step that had to wait is due again after a pause. */
  #isPausing = false;
  /** Since when no copy of this group has run here. An earlier process may have run one just before. */
  #stoppedMs: number;
  /** The name that the program uses; undefined if this host has only ever seen the group's directory. */
  #givenName: string | undefined;
  /** Set while the work on a removed group goes on. It lets a new group of the same name begin. */
  #onEnded: (() => void) | undefined;
  /** Whether the last record of the group was that of a restore in progress. */
  #isRestoring = false;
  /** Set if a restore has asked this process for a founder. It has the state until the one attempt to write it. */
  #asked: { readonly beginning?: LogContent } | undefined;
  readonly #reviewAgain = (): void => void this.review();

  constructor(id: GroupId, deps: GroupDeps) {
    this.id = id;
    this.#deps = deps;
    this.name = `#${id}`;
    this.#stoppedMs = deps.clock.now();
  }

  /** What the catalog says; undefined once the group is retired or removed. */
  get record(): GroupRecord | undefined {
    const { state } = this.#deps.catalog;
    const record = state.groups.get(this.id);
    return record === undefined || isRetired(state, record.named) ? undefined : record;
  }

  get copy(): Replica<unknown, unknown> | undefined {
    return this.#open?.replica;
  }

  get state(): HostStatus["groups"][number]["state"] {
    if (!this.hosts.includes(this.#deps.id)) return "elsewhere";
    if (this.failure !== undefined) return "failed";
    const state = this.copy?.status().state;
    if (state === "running" || state === "full") return state;
    if (state === "removed") return "elsewhere";
    return this.definition === undefined ? "unclaimed" : "opening";
  }

  /** Whether the copy here is about to open, without the help of anybody who may be away. */
  get isOpening(): boolean {
    const { id: host, catalog } = this.#deps;
    const own = this.record && copyOn(this.record, host);
    const isBlocked =
      this.waitsFor === "replacement" || (own?.state === "new" && !catalog.hasMajority);
    return !isBlocked && this.state === "opening";
  }

  /** The directory of the copy here, if the copy has failed by what that holds, and the host keeps it. */
  get damagedDirectory(): string | undefined {
    return isDamage(this.failure) && !this.#isUnfit ? directoryOf(this.id, this.#node) : undefined;
  }

  /** Whether the copy here has failed in a way that a new one would not. One that has diverged is evidence. */
  get isReplaceable(): boolean {
    const isDamaged = isDamage(this.failure) && this.failure.code !== "diverged";
    return (isDamaged || this.#isDeleted) && !this.#isUnfit;
  }

  /** The copy that should be on this host now. */
  get #own(): CopyRecord | undefined {
    const { id: host, signal } = this.#deps;
    return signal.aborted ? undefined : this.record && copyOn(this.record, host);
  }

  onChange(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }

  /** The program has had its time, and no copy here waits for it. */
  giveUp(): void {
    this.#wait(undefined);
  }

  /**
   * Has the failed copy here replaced by one with a new id, as if its log were lost. The caller knows that a
   * majority runs without it. Its directory stays until the successor votes.
   */
  replace(): void {
    this.#isDiscarded = true;
    void this.review();
  }

  /** Called when `host` can be reached again. */
  onBack(host: NodeId): void {
    this.#open?.onBack(host);
  }

  /** Something has changed. Resolves when nothing more can be done for now. Never rejects. */
  review(): Promise<void> {
    const { record } = this;
    this.#open?.follow(record);
    if (this.#own?.node !== this.#node) this.#opening?.abort();
    if (record === undefined) this.#onEnded ??= this.#deps.endings.begin(this.#givenName);
    else {
      [this.name, this.#givenName] = [nameOf(record), record.named.name];
      this.#isRestoring = this.#deps.catalog.state.restores.has(record.named.first);
    }
    this.isProvisional = record?.hasBegun !== true;
    const hosts = record === undefined ? [] : hostsOf(record);
    if (hosts.join() !== this.hosts.join()) {
      this.hosts = hosts;
      this.#tell();
    }
    this.#isDue = true;
    return (this.#working ??= Promise.resolve().then(() => this.#work()));
  }

  /** Gives the founder here, whose group is being restored, the state that its log begins with. */
  beginWith(beginning: LogContent): void {
    this.#asked = { beginning };
    void this.review();
  }

  /**
   * Tries again what has failed for lack of disk space or of a definition, or with a transient error of the disk.
   */
  retry(): void {
    this.failure = undefined;
    this.#isUnfit = this.#isDeleted = false;
    this.#wait(undefined);
    void this.review();
  }

  async #work(): Promise<void> {
    while (this.#isDue) {
      this.#isDue = false;
      await this.#step().catch(async (error: unknown) => {
        if (this.#open === undefined) await this.#release(false);
        if (this.#opening?.aborted !== true) this.#onFailed(asError(error));
      });
      this.#opening = undefined;
    }
    this.#working = undefined;
    this.#onEnded?.();
    this.#onEnded = undefined;
    const { catalog, directories } = this.#deps;
    const isLeft = catalog.state.groups.has(this.id) || directories.nodesOf(this.id).length > 0;
    if (this.record === undefined) this.#wait(undefined);
    if (!isLeft) this.#deps.onGone(this);
  }

  async #step(): Promise<void> {
    assert(this.#opening === undefined, "a group takes one step at a time");
    assert(
      this.#open === undefined || this.#machine !== undefined,
      "a copy that runs holds its state machine",
    );
    const { id: host, catalog, endings, diskWork, signal } = this.#deps;
    const { record } = this;
    const own = this.#own;
    if ((own?.node ?? none) !== this.#node) await this.#changeTo(own?.node ?? none);
    if (signal.aborted) return;
    await this.#removeUnneeded();
    if (record === undefined || this.#isDue) return;
    const hasDeclined = record.declined.includes(host);
    if (own === undefined && !hasDeclined) return;
    if (this.#isUnfit) return;
    if (this.#isDiscarded && this.#is("ready")) {
      await this.#close();
      this.#reportLost(record, this.#node);
    }
    const definition = (this.definition ??= this.#deps.definitionOf(record.named));
    if (definition !== undefined && hasDeclined) {
      void catalog.submit({ kind: "accept", group: this.id, host }, () => !this.#isUnfit);
    }
    if (own === undefined || this.#open !== undefined || this.failure !== undefined) return;
    if (own.state === "lost") return this.#wait("replacement");
    if (definition === undefined) return this.#wait("program");
    if (this.#machine === undefined) {
      if (endings.holdsBack(record.named.name, this.#reviewAgain)) return this.#wait("predecessor");
      // A group of another name that had the same state machine may still be closing.
      if (this.#deps.machines.isHeld(definition.stateMachine)) return this.#wait("machine");
    }
    this.#wait(undefined);
    const { context } = definition;
    if (own.state === "new") {
      await diskWork.take(() => this.#watched(context(() => this.#create(record, definition))));
    } else {
      await catalog.save([this.id]);
      // Once a copy has opened its network, it may wait for other hosts to repair its log.
      await diskWork.take((leave) =>
        this.#watched(context(() => this.#start(record, definition, leave))),
      );
    }
  }

  /** A copy that is being opened has no status yet, so the catalog's replica reports it if that hangs. */
  #watched(opening: Promise<void>): Promise<void> {
    const task = innerOf(this.#deps.catalog.replica).background?.task("open-copy");
    const what = `the state machine or the log of the group ${JSON.stringify(this.name)}`;
    return task?.watch(what, openingMsMax, opening) ?? opening;
  }

  /**
   * Removes the directories of copies that are no more. If the group is retired, it then tells the catalog
   * that the copy here is lost: without its log, it cannot come back, whatever the host knows after a crash.
   */
  async #removeUnneeded(): Promise<void> {
    const { id: host, catalog, directories, diskWork } = this.#deps;
    const isStopped = (): boolean => this.record === undefined && this.#node === none;
    const isRetiredHere = (): boolean => isStopped() && catalog.state.groups.has(this.id);
    for (const node of directories.nodesOf(this.id)) {
      // The catalog may have changed during this step. The next step then closes the copy first.
      if (node === this.#node) continue;
      if (!isRetiredHere() && !isGone(catalog.state, this.id, node)) continue;
      await diskWork.take(() => this.#remove(node));
    }
    const retired = isRetiredHere() ? catalog.state.groups.get(this.id) : undefined;
    if (retired === undefined) return;
    const own = copyOn(retired, host);
    if (own?.state !== "ready" || directories.nodesOf(this.id).includes(own.node)) return;
    this.#reportLost(retired, own.node);
  }

  /**
   * Tells the catalog that the copy here is lost, but only once no lease can rest on its last answer. That
   * report may free the group's name, and no other host knows what the copy has promised. Like any
   * replica that restarts, the host takes an earlier process to have had the options of this one.
   */
  #reportLost({ named }: GroupRecord, node: NodeId): void {
    assert(this.#open === undefined, "I11: a copy is reported as lost only while none runs here");
    const { catalog, clock } = this.#deps;
    const limits = this.definition?.limits ?? this.#deps.limitsOf(named);
    const waitMs = this.#stoppedMs + this.#deps.leaseMsMax(limits) - clock.now();
    if (waitMs > 0) void this.#reviewLater(waitMs);
    else void catalog.submit({ kind: "lost", group: this.id, node });
  }

  /** Ends the copy here, if one runs, and releases its state machine. */
  async #close(): Promise<void> {
    const open = this.#open;
    this.#open = undefined;
    if (open !== undefined) {
      this.#tell();
      await open.close();
      this.#stoppedMs = this.#deps.clock.now();
    }
    await this.#release((open?.replica.status().commitIndex ?? none) !== none);
  }

  /** Ends the copy here. `node` is the next one. */
  async #changeTo(node: NodeId): Promise<void> {
    await this.#close();
    this.#node = node;
    this.#isDeleted = this.#isDiscarded = false;
    if (this.#isUnfit && !this.#deps.signal.aborted) return;
    this.failure = undefined;
    // The program is told even if the copy has gone elsewhere.
    if (this.waitsFor !== "program") this.#wait(undefined);
  }

  /** Gives a new copy its log. It takes part only once the catalog knows that it has one. */
  async #create(record: GroupRecord, definition: Definition): Promise<void> {
    assert(this.#open === undefined, "no log is created beside a copy that runs");
    const { catalog, directories, diskWork, clock, signal } = this.#deps;
    // An earlier run may have seen it ready, and have voted with a log that is lost.
    if (!catalog.isCurrent || !this.#is("new")) return;
    if (signal.aborted || this.#machine !== undefined) return;
    const [node, beginning] = [this.#node, this.#asked?.beginning];
    // No founder of a restored group starts empty. Its restore cannot finish while the founder is new.
    if (this.#isRestoring && beginning === undefined) return;
    this.#asked &&= {};
    const disk = await directories.open(this.id, node);
    const setup = await this.#setup(record, definition, disk, true);
    if (beginning === undefined) {
      const founding = record.founders.includes(node) && { voters: record.founders, join: false };
      await createLog({ ...setup, ...founding, clock });
    } else {
      const identity = { clusterId: setup.clusterId, nodeId: node };
      const incarnation = newIncarnation(setup.random, record.founders);
      // The state comes at the pace of the slowest founder, whose host may be busy with other restores.
      const content = diskWork.releasedBetween(beginning.content);
      await writeLog(disk, { identity, incarnation }, { ...beginning, content });
    }
    void catalog.submit({ kind: "ready", group: this.id, node });
  }

  async #start(
    record: GroupRecord,
    definition: Definition,
    onNetworkOpen: () => void,
  ): Promise<void> {
    const { id: host, catalog, directories, warnings } = this.#deps;
    if (this.#deps.signal.aborted || !this.#is("ready")) return;
    assert(this.#open === undefined, "a host runs one copy of a group at a time");
    const signal = (this.#opening = new StopSignal());
    const node = this.#node;
    const disk = await directories.find(this.id, node);
    if (disk === undefined) {
      this.#wait("replacement");
      // Otherwise this host may have removed it, and have forgotten that.
      if (!catalog.isCurrent || !this.#is("ready")) return;
      warnings.note("lost", this.name, (groups) => {
        const message = `host ${host} has lost its copy of ${groups}, and asks the others for a new one`;
        return new RaftError("log_lost", `${message}: check its disk`);
      });
      this.#reportLost(record, node);
      return;
    }
    const setup = await this.#setup(record, definition, disk, false);
    const leadsFirst = record.leader === host && record.move?.to !== node;
    try {
      const options = { ...setup, leadsFirst, signal, onNetworkOpen };
      this.#open = await OpenCopy.open(record, options, this.#deps);
    } catch (error) {
      await this.#release(setup.stateMachine.snapshots !== undefined);
      throw error;
    }
    this.pauseFactor = 1;
    const { fileWatch } = innerOf(this.#open.replica);
    this.#open.replica.subscribe((event) => this.#onEvent(event, fileWatch?.trouble));
    // The whole data directory may be going, and take a saved state with it.
    if (fileWatch) fileWatch.onDeleted = () => this.#deps.followDeletion();
    this.#open.follow(this.record);
    this.#tell();
    this.#deps.onOpened(this);
  }

  /** The options of the copy. With these, an empty disk founds nothing. */
  async #setup(
    { named }: GroupRecord,
    { stateMachine, limits }: Definition,
    disk: Disk,
    isNew: boolean,
  ): Promise<CopySetup> {
    assert(this.#node !== none, "only a copy that the catalog has named is set up");
    const { clusterId, clock, random, directories, machines, warnings, signal } = this.#deps;
    const place: MachinePlace = {
      shard: this.id - named.first,
      group: this.id,
      clock,
      signal,
      openFolder: () => directories.openFolder(this.id, this.#node, isNew),
      warn: (warning) => warnings.note(warning.message, undefined, () => warning),
    };
    this.#machine ??= await machines.take(stateMachine, place, isNew);
    return {
      ...limits,
      id: this.#node,
      voters: [],
      join: true,
      clusterId: decodeUtf8(encodeUtf8(`${this.id}/${clusterId}`, clusterIdBytesMax)),
      stateMachine: this.#machine.machine,
      disk,
      random,
      onMissing: limits.onMissing ?? warnings.onMissingOf(this.name, this.id, this.#node),
    };
  }

  async #remove(node: NodeId): Promise<void> {
    assert(node !== this.#node, "the directory of the present copy is never removed");
    const { id: host, catalog, directories, warnings, signal } = this.#deps;
    if (signal.aborted) return;
    await directories.remove(this.id, node).catch(async (cause: unknown) => {
      const mayPass = isPassingDiskError(cause);
      if (mayPass) void this.#reviewLater(removalRetryMs);
      const when = mayPass ? "later" : "at its next start";
      const message =
        `host ${host} could not remove its directory ${directoryOf(this.id, node)}, which is no longer ` +
        `needed, and tries again ${when}: ${asError(cause).message}`;
      warnings.note("left", undefined, () => new RaftError("storage_failed", message, { cause }));
      // A restart must not open this copy again, since its durable state may soon be that of a successor.
      await catalog.save([this.id]);
    });
  }

  async #reviewLater(pauseMs: number): Promise<void> {
    if (this.#isPausing) return;
    const { clock, signal } = this.#deps;
    this.#isPausing = true;
    await new Scope(clock, signal).sleep(pauseMs, { keepAlive: false });
    this.#isPausing = false;
    if (!signal.aborted) await this.review();
  }

  #onEvent(event: ReplicaEvent, trouble: FileTrouble | undefined): void {
    const { id: host, warnings } = this.#deps;
    if (event.kind === "failed") {
      if (this.copy) {
        this.#deps.onCopyFailed?.(directoryOf(this.id, this.#node), this.copy, event.error);
      }
      this.#onFailed(event.error, trouble);
    }
    if (event.kind !== "disk-full") return;
    warnings.note("full", this.name, (groups) => {
      const message = `the disk of host ${host} has no room for ${groups}: free some, or enlarge it`;
      return new RaftError("disk_full", message);
    });
  }

  #onFailed(error: Error, trouble?: FileTrouble): void {
    const { id: host, catalog, warnings, signal } = this.#deps;
    if (signal.aborted) {
      if (trouble?.isDeleted !== true) return;
      // The process may be killed before the other copies have saved their states.
      this.#noteStopped(error, "", trouble);
      return warnings.flush();
    }
    const node = this.#node;
    this.failure = error;
    this.#isDeleted = trouble?.isDeleted === true;
    // The caller of the restore gets the error, and the group is abandoned. But a founder that is opened again
    // after a restart may have answered long ago.
    if (this.#isRestoring && !this.#open && (this.#asked || this.#is("new"))) return this.#tell();
    const mayPass = (isDiskFull(error) || isPassingDiskError(error)) && this.#open === undefined;
    this.#wait(mayPass ? "disk" : undefined);
    // A copy that has voted stays, with its directory, for somebody to look at.
    if (this.record?.move?.to === node || this.#is("new")) {
      if (!this.#isUnfit && isPassingDiskError(error)) this.pauseFactor *= 2;
      this.#isUnfit = true;
      void catalog.submit({ kind: "decline", group: this.id, host }, () => this.#isUnfit);
    }
    // `Watch` warns of damage, once it knows whether the group can do without this copy.
    if (this.damagedDirectory === undefined) {
      const remedy = this.isReplaceable
        ? " The host replaces the copy once a majority of its group runs without it."
        : " Restart the host once that is mended.";
      this.#noteStopped(error, mayPass ? "" : remedy, trouble);
    }
    this.#tell();
  }

  #noteStopped(error: Error, remedy: string, trouble: FileTrouble | undefined): void {
    const { id: host, warnings } = this.#deps;
    const node = this.#node;
    const { code = "stopped", reason = error.message } = error instanceof RaftError ? error : {};
    // Each file with a saved state is named in a warning of its own.
    const savedPath = trouble?.savedPath;
    warnings.note(savedPath ?? `${code} ${reason.replaceAll(/\d+/g, "")}`, this.name, (groups) => {
      const message =
        `the copy of ${groups} on host ${host} has stopped, and calls go to other copies: ${aboutCopy(reason)} ` +
        `(in ${directoryOf(this.id, node)}).${remedy}`;
      return new RaftError(code, message, { cause: error });
    });
  }

  /** Whether the catalog has the copy here in `state` at this moment. */
  #is(state: CopyRecord["state"]): boolean {
    return this.record?.copies.find(({ node }) => node === this.#node)?.state === state;
  }

  async #release(isUsed: boolean): Promise<void> {
    assert(this.#open === undefined, "a state machine is released only once its copy has closed");
    if (this.#machine !== undefined) await this.#deps.machines.release(this.#machine, isUsed);
    this.#machine = undefined;
  }

  #wait(what: HostedGroup["waitsFor"]): void {
    const { waiting, clock } = this.#deps;
    assert(waiting.has(this) === (this.waitsFor !== undefined), "the host knows which groups wait");
    if (what === this.waitsFor) return;
    this.waitsFor = what;
    if (what === undefined) waiting.delete(this);
    else waiting.set(this, clock.now());
    this.#tell();
  }

  #tell(): void {
    for (const listener of [...this.#listeners]) listener();
  }
}
