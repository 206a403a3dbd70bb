import {
  assert,
  checkFlag,
  expected,
  ignoreError,
  membersOf,
  type NodeId,
  none,
  RaftError,
} from "@quorate/core";
import {
  allEnded,
  type CallOptions,
  type Finding,
  innerOf,
  invalid,
  type Random,
  refuse,
  type Replica,
  type ReplicaEvent,
  type Scope,
  setInner,
  StopSignal,
} from "@quorate/runtime";
import type {
  GroupOptions,
  Host,
  HostMembers,
  Shards,
  ShardsOptions,
  StartedCopy,
} from "../api/host.ts";
import type { HostStatus } from "../api/status.ts";
import { Backups } from "../backups/backups.ts";
import { isRetired, retirementSignature } from "../catalog/retirement.ts";
import { groupIdsOf, type GroupSpec, type NameRecord } from "../catalog/state.ts";
import type { Directories } from "../copies/directories.ts";
import type { Definition, HostedGroup } from "../copies/hosted-group.ts";
import { Inspector } from "../observe/inspector.ts";
import type { Journals } from "../observe/journals.ts";
import type { Router } from "../routing/router.ts";
import { shardsOf } from "../routing/shards.ts";
import {
  type CallDeps,
  catchUp,
  findName,
  runCall,
  submit,
  untilHolds,
  untilRestored,
} from "../catalog/call.ts";
import { CopyListeners } from "./copy-listeners.ts";
import type { Definitions } from "./definitions.ts";
import { Members } from "./members.ts";
import { Watch, type WatchDeps } from "./watch.ts";
import { checkFits, checkName, checkObject, type PlaceOptions, specOf } from "../catalog/specs.ts";

/** The parts of a host. */
export interface HostParts extends WatchDeps {
  readonly router: Router;
  readonly random: Random;
  readonly definitions: Definitions;
  readonly directories: Directories;
  readonly journals: Journals;
  readonly onError: (error: Error) => void;
  readonly onClosed: (() => Promise<void>) | undefined;
}

/** A host that runs. */
export class RunningHost implements Host {
  readonly id: NodeId;
  readonly members: HostMembers;
  readonly inspector: Inspector;
  readonly backups: Backups;
  readonly #parts: HostParts & CallDeps;
  readonly #watch: Watch;
  readonly #listeners: CopyListeners;
  #closing: Promise<void> | undefined;
  /** A host that fails or is removed begins to close without such a call. */
  #closeWasCalled = false;

  /** The catalog and the copies of a host that `openHost` has made, for the simulator's checkers. */
  static partsOf(this: void, host: Host): Pick<HostParts, "catalog" | "copies" | "links"> {
    assert(#parts in host, "it is a host of this package");
    return host.#parts;
  }

  constructor(parts: HostParts) {
    this.id = parts.id;
    this.#parts = { ...parts, signal: new StopSignal() };
    setInner(this, { closeWasCalled: () => this.#closeWasCalled });
    this.members = new Members(this.#parts);
    this.#watch = new Watch(parts);
    this.#listeners = new CopyListeners({ ...parts, viewOf: (group) => this.#viewOf(group) });
    this.inspector = new Inspector({
      ...parts,
      startup: this.#watch.startup,
      damageOf: (id) => this.#watch.damageOf(id),
      isOverdue: (id) => this.#watch.isOverdue(id),
      isClosed: () => this.#closing !== undefined,
    });
    this.backups = new Backups({
      ...this.#parts,
      votingCopyOf: (place) => parts.router.votingCopyOf(place),
      canRun: (name, isShards) => parts.definitions.named(name, isShards) !== undefined,
    });
    parts.router.serve((id) => parts.copies.find(id));
    parts.catalog.replica.subscribe((event) => this.#onEvent(event));
    const { fileWatch } = innerOf(parts.catalog.replica);
    // The host ends with its catalog. Idle copies have not noticed yet if their logs were deleted too.
    if (fileWatch !== undefined) fileWatch.onDeleted = () => parts.copies.checkFiles();
    const unlisten = parts.catalog.onChange(() => {
      if (!parts.catalog.isCurrent) return;
      unlisten();
      const error = parts.directories.contradictionOf(parts.catalog.state);
      if (error !== undefined) this.#end(error);
    });
  }

  async replica<Query, Answer>(
    name: string,
    options: GroupOptions<Query, Answer> = {},
  ): Promise<Replica<Query, Answer>> {
    const [replica] = await this.#open<Query, Answer>(name, options, false);
    if (replica === undefined) throw new RaftError("removed", `the group ${name} was removed`);
    return replica;
  }

  async shards<Query, Answer>(
    name: string,
    options: ShardsOptions<Query, Answer>,
  ): Promise<Shards<Query, Answer>> {
    return shardsOf(await this.#open<Query, Answer>(name, options, true));
  }

  onCopy(listener: (copy: StartedCopy) => unknown): () => void {
    if (typeof listener !== "function") throw invalid("onCopy takes a function");
    return this.#listeners.add(listener);
  }

  remove(name: string, options: CallOptions = {}): Promise<void> {
    const { catalog, copies } = this.#parts;
    return runCall(this.#parts, options, async (call) => {
      checkName(name);
      await catchUp(call, this.#parts);
      const named = catalog.state.names.get(name);
      if (named === undefined) return;
      const group = named.first;
      // Nobody has used the groups of an unfinished restore, so they need not be stopped first.
      if (catalog.state.restores.has(group)) {
        await submit(call, catalog, { kind: "abandon", group });
      }
      await submit(
        call,
        catalog,
        ...retirementSignature.map((host) => ({ kind: "decline", group, host }) as const),
      );
      await this.#untilFree(named, call);
      const reviews = groupIdsOf(named).map(async (id) => copies.find(id)?.review());
      // The group is removed even if the disk here fails or takes too long.
      await call.within(Infinity, Promise.all(reviews).catch(ignoreError));
    });
  }

  status(): HostStatus {
    return this.inspector.status();
  }

  explain(): Finding[] {
    return [...this.inspector.report().findings];
  }

  close(): Promise<void> {
    this.#closeWasCalled = true;
    return (this.#closing ??= this.#close());
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #close(): Promise<void> {
    const { signal, router, copies, catalog, warnings } = this.#parts;
    signal.abort();
    this.#watch.stop();
    this.backups.close();
    router.close();
    await copies.close();
    // It closes the links, which the copies needed to hand over.
    await catalog.close();
    warnings.flush();
    await this.#parts.onClosed?.();
  }

  async #open<Query, Answer>(
    name: string,
    options: (GroupOptions<Query, Answer> | ShardsOptions<Query, Answer>) & PlaceOptions,
    isShards: boolean,
  ): Promise<Replica<Query, Answer>[]> {
    const { catalog, copies, definitions } = this.#parts;
    checkObject(options);
    const spec = specOf(name, options, isShards);
    const { create = isShards } = options;
    checkFlag("create", create);
    const present = copies.find(catalog.state.names.get(name)?.first ?? none);
    const known = present?.record && present.definition;
    const definition = definitions.ofCall(name, options, { isShards, create, known });
    return runCall(this.#parts, options, async (call) => {
      // Without a majority, the groups that exist must work all the same.
      if (create) await catalog.catchUp(call.left);
      for (;;) {
        const named = create
          ? (catalog.state.names.get(name) ?? (await this.#create(spec, definition, call)))
          : await findName(call, this.#parts, name, ": only a call with create: true creates one");
        call.checkOpen();
        if (named === undefined) continue;
        if (catalog.state.restores.has(named.first)) {
          await untilRestored(call, catalog, named);
          continue;
        }
        if (isRetired(catalog.state, named)) {
          if (create) await this.#untilFree(named, call);
          continue;
        }
        checkFits(spec, named);
        copies.checkOwner(named.first, definition);
        const groups = groupIdsOf(named).map((id) => copies.define(id, definition));
        for (const group of groups) {
          await untilHolds(
            call,
            catalog,
            () => group.record === undefined || group.hosts.length > 0,
          );
        }
        const saved = call.within(Infinity, allEnded([catalog.save(groupIdsOf(named))]));
        await Promise.all([saved, this.#opened(groups, call)]);
        call.checkOpen();
        // Otherwise somebody has removed it meanwhile.
        if (groups[0]?.record !== undefined) return groups.map((group) => this.#viewOf(group));
      }
    });
  }

  async #create(
    spec: GroupSpec,
    definition: Definition,
    call: Scope,
  ): Promise<NameRecord | undefined> {
    const { catalog, copies } = this.#parts;
    if (!catalog.hasMajority) await catchUp(call, this.#parts);
    if (!catalog.state.names.has(spec.name)) {
      copies.checkOwner(undefined, definition);
      const hosts = membersOf(catalog.replica.members.list().confState);
      const unfit = spec.hosts.find((id) => !hosts.includes(id) || catalog.state.drains.has(id));
      if (unfit !== undefined) refuse(`hosts names ${unfit}, which is no host, or is drained`);
      await submit(call, catalog, { kind: "create", ...spec });
    }
    return catalog.state.names.get(spec.name);
  }

  /** Waits until the retired name `named` is free: its groups then acknowledge nothing more. */
  async #untilFree(named: NameRecord, call: Scope): Promise<void> {
    const { catalog, removals } = this.#parts;
    const isFree = (): boolean => !catalog.state.groups.has(named.first);
    await untilHolds(call, catalog, isFree, () => removals.obstacleOf(named));
  }

  /** Waits for the copies here, as far as they can open now. The groups work without them. */
  async #opened(groups: readonly HostedGroup[], call: Scope): Promise<void> {
    for (const group of groups) {
      const isSettled = (): boolean => !group.isOpening;
      await untilHolds(call, group, isSettled).catch((error: unknown) => {
        const { code } = expected(error);
        if (code !== "unavailable" && code !== "deadline_exceeded") throw error;
      });
    }
  }

  #viewOf<Query, Answer>(group: HostedGroup): Replica<Query, Answer> {
    const { limits, stateMachine: givenMachine } = group.definition ?? {};
    return this.#parts.router.viewOf(group, { ...limits, host: this.id, givenMachine });
  }

  /** Without the catalog's replica, a host has no links. */
  #onEvent(event: ReplicaEvent): void {
    if (event.kind === "removed") {
      const message = `host ${this.id} was removed from its cluster, and has stopped: its id is used up`;
      this.#end(new RaftError("removed", message));
    } else if (event.kind === "failed") {
      const { error: cause } = event;
      const message = `host ${this.id} has stopped, since its catalog has failed: ${cause.message}`;
      this.#end(
        new RaftError(cause instanceof RaftError ? cause.code : "stopped", message, { cause }),
      );
    }
  }

  #end(reason: RaftError): void {
    this.#parts.warnings.note("end", undefined, () => reason);
    this.#parts.warnings.flush();
    // Whoever closes it learns how that went.
    void allEnded([(this.#closing ??= this.#close())]);
  }
}

/** See `RunningHost.partsOf`. */
export const partsOf: typeof RunningHost.partsOf = RunningHost.partsOf;
