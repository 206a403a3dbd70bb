import type { ConfState, Entry, LogIndex, NodeId } from "@quorate/core";
import { type FormingEvent, shortOrigin } from "@quorate/runtime";
import { Violation } from "../../../../src/checking/checker.ts";
import { sameContent } from "../../../../src/checkers/log-matching.ts";
import { GroupChecker } from "../../group-checker.ts";
import {
  type Append,
  checkAppends,
  RateLimitChecker,
} from "../../../../src/whole/store/checkers/counters.ts";
import { LeaseChecker } from "../../../../src/whole/store/checkers/leases.ts";
import type { Visitors } from "../../../../src/whole/store/checkers/visitors.ts";
import { WriteOrderChecker } from "../../../../src/whole/store/checkers/write-order.ts";
import { WriteChecker } from "../../../../src/whole/store/checkers/writes.ts";
import type { StoreCheckers } from "../../../../src/whole/store/clients/context.ts";
import { ReferenceStore, type Step } from "../../../../src/whole/store/model/reference-store.ts";
import type { Conditions } from "./conditions.ts";
import { ExpiryChecker } from "./expiry.ts";

/** The keys that all processes change if the plan says `sharesState`. */
export const sharedKeys = {
  prefix: "shared/",
  list: "shared/list",
  window: { key: "shared/window", limit: 4, windowMs: 10_000 },
} as const;

/** The prefix of the keys that processes write if the plan says `writesKeys`. Nobody deletes them. */
export const keyPrefix = "keys/";

/** How far a member that is in touch with its leader may be behind, in milliseconds. */
const lagMsMax = 3000;

/** One origin, within which all that is promised of a group with fixed members holds. */
export class Group implements StoreCheckers {
  readonly origin: string;
  /** When its first log was opened. */
  readonly foundedMs: number;
  readonly replicas: GroupChecker = new GroupChecker();
  readonly reference: ReferenceStore;
  readonly writes: WriteChecker;
  readonly order: WriteOrderChecker = new WriteOrderChecker();
  /** Checks what calls are told about leases. When a lease may expire is left to `expiry`. */
  readonly leases: LeaseChecker;
  readonly expiry: ExpiryChecker;
  readonly rateLimit: RateLimitChecker;
  /** The updates of the shared list that began in this group. */
  readonly appends: Append[] = [];
  /** Undefined until a process of this group serves visitors. */
  visitors: Visitors | undefined;
  /** The members, according to the latest leader. */
  confState: ConfState | undefined;
  /** The keys whose writes it has acknowledged. */
  readonly keys: string[] = [];
  /** When each of those writes was acknowledged. */
  readonly acknowledgedMs: number[] = [];
  /** Whether the group began from the log or a backup of another, and not empty. */
  isContinued = false;
  /** Whether it has given way to an earlier group, so that its backups count for nothing. */
  hasLostToEarlier = false;
  /** The keys of earlier groups that it must have begun with. */
  readonly #inherited = new Set<string>();
  readonly #logs = new Map<NodeId, string>();
  readonly #applied = new Map<LogIndex, Entry>();
  /** The group whose log this one continues, until the model has taken over its entries. */
  #parent: Group | undefined;
  #source: { readonly group: Group; readonly index: LogIndex } | undefined;

  constructor(origin: string, conditions: Conditions) {
    const { now } = conditions;
    this.origin = origin;
    this.foundedMs = now();
    this.reference = new ReferenceStore(() => ({ worldMs: now(), fastestMs: now() }));
    this.writes = new WriteChecker(this.reference);
    this.leases = new LeaseChecker(this.reference);
    this.expiry = new ExpiryChecker(conditions);
    const { key, limit, windowMs } = sharedKeys.window;
    this.rateLimit = new RateLimitChecker(key, limit, windowMs);
  }

  /** Whether any of its logs has been opened. */
  get hasLogs(): boolean {
    return this.#logs.size > 0;
  }

  /** The group is about to begin from the state that `group` had at `index`. */
  restoredFrom(group: Group, index: LogIndex): void {
    this.#source = { group, index };
    this.isContinued = true;
  }

  /** The group has begun from a log of `former`, even if a backup of another history ends at its index. */
  continuedFrom(former: Group): void {
    this.isContinued = true;
    if (this.#source === undefined) return;
    this.#source = { ...this.#source, group: former };
    this.#parent &&= former;
  }

  yieldedTo(winner: Group): void {
    this.hasLostToEarlier ||= winner.foundedMs < this.foundedMs;
  }

  /** Every read of this group must have `keys`, which earlier groups have acknowledged. */
  inherit(keys: readonly string[]): void {
    for (const key of keys) this.#inherited.add(key);
  }

  /** The keys that processes have written up to `index`. */
  keysAt(index: LogIndex): string[] {
    const { keys } = this.reference.stateAt(index);
    return keys.flatMap(({ key }) => (key.startsWith(keyPrefix) ? key : []));
  }

  /** The group has begun with an empty log, whatever its first directory had before. */
  founded(): void {
    this.#parent = undefined;
  }

  /** I26: an id belongs to one log. The directory of that log last had one of the group `before`. */
  opened(id: NodeId, incarnation: Uint8Array, before: Group | undefined): void {
    if (this.#logs.size === 0) this.#parent = this.#source?.group ?? before;
    const log = incarnation.toHex();
    if ((this.#logs.get(id) ?? log) !== log) {
      throw new Violation("I26", `the id ${id} is used by a second log`);
    }
    this.#logs.set(id, log);
  }

  /** I5: all members apply the same entry at an index. Returns the steps of the model that are new. */
  take(entry: Entry): readonly Step[] {
    // A continued log may begin with a snapshot, whose entries only the former group has applied.
    const inherited = this.#parent === undefined ? [] : this.#parent.#applied.values();
    this.#parent = undefined;
    const lastIndex = Math.min(entry.index - 1, this.#source?.index ?? Infinity);
    for (const earlier of inherited) if (earlier.index <= lastIndex) this.take(earlier);
    const known = this.#applied.get(entry.index);
    if (known === undefined) this.#applied.set(entry.index, { ...entry, data: entry.data.slice() });
    else if (known.term !== entry.term || !sameContent(known, entry)) {
      throw new Violation("I5", `two different entries are applied at index ${entry.index}`);
    }
    const steps = this.reference.take(entry);
    for (const step of steps) this.expiry.stepped(step);
    return steps;
  }

  acknowledged(key: string, nowMs: number): void {
    this.keys.push(key);
    this.acknowledgedMs.push(nowMs);
  }

  /** I27: a linearizable read has all that was acknowledged before it, which is the first `count` keys. */
  read(keys: ReadonlySet<string>, count: number): void {
    const lost = [...this.#inherited, ...this.keys.slice(0, count)].find((key) => !keys.has(key));
    if (lost !== undefined) throw new Violation("I27", `the acknowledged write ${lost} is lost`);
  }
}

/** I25: no second origin serves, unless the platform has done what no rule can make up for. */
export class Origins {
  /** Whether the platform has done such a thing. */
  mayBeNew = false;
  /** Whether the platform has taken a majority away for so long that the survivors may continue. */
  mayBeContinued = false;
  /** The groups that an instance has joined, in order. One that never had a leader does not count. */
  readonly served: Group[] = [];
  readonly #groups = new Map<string, Group>();
  readonly #conditions: Conditions;

  constructor(conditions: Conditions) {
    this.#conditions = conditions;
  }

  of(origin: string): Group {
    return this.#groups.getOrInsertComputed(origin, () => new Group(origin, this.#conditions));
  }

  /**
   * All directories of `former` are put back to an earlier state. Its origin uses terms and indexes again,
   * so it counts as a new group from now on.
   */
  rewind(former: Group): Group {
    this.#groups.delete(former.origin);
    const group = this.of(former.origin);
    group.replicas.replays(former.replicas);
    this.served.push(group);
    return group;
  }

  /** Checks, at the end of a run, that each write has taken effect as its caller was told. */
  finish(): void {
    for (const { reference, appends, writes, visitors } of this.#groups.values()) {
      checkAppends(reference.state, sharedKeys.list, appends);
      visitors?.finish();
      // A group that follows another may apply writes that were asked of its predecessor.
      if (this.served.length <= 1) writes.finish();
    }
  }

  /**
   * A survivor has continued a group. By I27, the new group has all writes from before the time for which it
   * admits a loss.
   */
  continued(event: FormingEvent & { readonly kind: "continued" }): void {
    const [group, former, now] = [
      this.of(event.origin),
      this.of(event.other),
      this.#conditions.now(),
    ];
    group.continuedFrom(former);
    if (event.isProven !== true) return;
    const keptUntilMs = now - (event.outOfTouchMs ?? Infinity) - lagMsMax;
    const isKept = (place: number): boolean => (former.acknowledgedMs[place] ?? now) < keptUntilMs;
    group.inherit(former.keys.filter((_, place) => isKept(place)));
  }

  joined(origin: string): void {
    const group = this.of(origin);
    if (this.served.includes(group)) return;
    if (this.served.push(group) === 1 || this.mayBeNew) return;
    if (this.mayBeContinued && group.isContinued) return;
    throw new Violation("I25", `a second group, ${origin.slice(0, 8)}, has formed without need`);
  }
}

/** A process, as far as its identity goes. */
interface Identified {
  readonly name: string;
  readonly origin: string;
  readonly id: NodeId;
  /** Whether the process runs a replica now, whose origin and id the above are. */
  readonly hasReplica: boolean;
}

/** I26: no two running instances have one id, though their directories may be copies of one. */
export function checkIdsUnshared(running: readonly Identified[]): void {
  for (const [place, one] of running.entries()) {
    const twin = running
      .slice(0, place)
      .find(({ origin, id }) => origin === one.origin && id === one.id);
    if (one.origin === "" || twin?.hasReplica !== true || !one.hasReplica) continue;
    throw new Violation("I26", `${twin.name} and ${one.name} both run as node ${one.id}`);
  }
}

/** I25: an instance that has founded, continued or given up a group has warned of that. */
export function checkWarned(process: {
  readonly name: string;
  readonly events: readonly FormingEvent[];
  readonly warnings: readonly { readonly reason: string }[];
}): void {
  for (const { kind, origin } of process.events) {
    if (kind !== "founded" && kind !== "continued" && kind !== "yielded") continue;
    if (process.warnings.some(({ reason }) => reason.includes(shortOrigin(origin)))) continue;
    throw new Violation("I25", `${process.name} has ${kind} ${shortOrigin(origin)} in silence`);
  }
}
