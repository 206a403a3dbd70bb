import type { NodeId } from "@quorate/core";
import { type CatalogState, type GroupId, isRetired } from "@quorate/host";
import { Violation } from "../../../src/checking/checker.ts";
import type { Backup } from "./backup.ts";
import type { Group } from "./group.ts";

/** One call of `restore`. */
export interface RestoreCall {
  /** The first group of the name, once the call has begun to send its states. */
  first?: GroupId | undefined;
  /** Set if the call has been rejected with the outcome "not-applied". */
  isDenied: boolean;
}

/** Watches the catalogs of all hosts, for how names come to exist: by a creation, or by a whole restore. */
export class NameChecker {
  readonly #group: (id: GroupId) => Group;
  /** The names that a program has ever asked for without `create: false`. */
  readonly #creatable = new Set<string>();
  /** For each name, the backups that it was last given, one for each of its groups. */
  readonly #backups = new Map<string, readonly Backup[]>();
  readonly #calls: RestoreCall[] = [];
  /** The first groups of the names that some catalog has had as being restored, and as restored. */
  readonly #begun = new Set<GroupId>();
  readonly #finished = new Set<GroupId>();
  /** For each name, the latest first group that a call has returned. */
  readonly #resolved = new Map<string, GroupId>();

  constructor(group: (id: GroupId) => Group) {
    this.#group = group;
  }

  /** A program is about to ask for `name`, and may create it. */
  mayCreate(name: string): void {
    this.#creatable.add(name);
  }

  /** `name` is about to be restored from `backups`. */
  restoring(name: string, backups: readonly Backup[]): RestoreCall {
    const call: RestoreCall = { isDenied: false };
    this.#backups.set(name, backups);
    this.#calls.push(call);
    return call;
  }

  /** Whether anybody has ever tried to restore `name`. */
  isRestorable(name: string): boolean {
    return this.#backups.has(name);
  }

  /** Whether some catalog has finished the restore of `call`. */
  hasFinished({ first }: RestoreCall): boolean {
    return first !== undefined && this.#finished.has(first);
  }

  /** `call` has been rejected with the outcome "not-applied". */
  denied(call: RestoreCall): void {
    call.isDenied = true;
    if (call.first !== undefined && this.hasFinished(call)) this.#checkFinished(call.first);
  }

  /** The catalog of some host has changed. */
  look({ names, restores }: CatalogState): void {
    for (const { name, first } of names.values()) {
      if (restores.has(first)) this.#onRestoring(name, first);
      else if (this.#begun.has(first)) this.#checkFinished(first);
      else if (!this.#creatable.has(name)) {
        throw new Violation("contract", `the group ${name} exists, and nobody asked to create it`);
      }
    }
  }

  /** A call has returned the groups of `name` on a host that has `state`, or has restored them. */
  resolved(name: string, state: CatalogState): void {
    const first = state.names.get(name)?.first;
    if (first === undefined) return;
    if (state.restores.has(first)) {
      throw new Violation("contract", `a call has returned ${name}, whose restore is unfinished`);
    }
    this.#resolved.set(name, Math.max(first, this.#resolved.get(name) ?? 0));
  }

  /**
   * A call with `create: false` begins. Returns the check for its `group_not_found`: a group that was returned
   * before may be denied only by a host that knows of its removal.
   */
  lookingUp(name: string, host: NodeId): (state: CatalogState) => void {
    const first = this.#resolved.get(name);
    return (state) => {
      if (first === undefined) return;
      const named = state.groups.get(first)?.named;
      if (named === undefined ? first < state.nextId : isRetired(state, named)) return;
      throw new Violation("I11", `host ${host} denies ${name}, although group ${first} exists`);
    };
  }

  #onRestoring(name: string, first: GroupId): void {
    if (this.#begun.has(first)) return;
    this.#begun.add(first);
    for (const [shard, backup] of (this.#backups.get(name) ?? []).entries()) {
      this.#group(first + shard).inherit(name, backup);
    }
  }

  #checkFinished(first: GroupId): void {
    this.#finished.add(first);
    const call = this.#calls.find((one) => one.first === first);
    if (call?.isDenied === false) return;
    const why = call === undefined ? "no call has sent its state" : "its call was not applied";
    throw new Violation("I12", `group ${first} is restored, although ${why}`);
  }
}
