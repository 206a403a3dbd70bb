import { type ConfState, type Entry, hexOf, type LogIndex, type NodeId } from "@quorate/core";
import { Violation } from "../../../checking/checker.ts";
import { sameContent } from "../../../checkers/log-matching.ts";
import { FrameChecker } from "../../checkers/frame-checker.ts";
import { ReferenceStore, type Step } from "../../store/model/reference-store.ts";
import type { Conditions } from "./conditions.ts";
import { ExpiryChecker } from "./expiry.ts";

/** One origin, within which all that is promised of a group with fixed members holds. */
export class Group {
  readonly origin: string;
  /** When its first log was opened. */
  readonly foundedMs: number;
  readonly frames: FrameChecker = new FrameChecker();
  readonly reference: ReferenceStore;
  readonly expiry: ExpiryChecker;
  /** The members, according to the latest leader. */
  confState: ConfState | undefined;
  /** The keys whose writes it has acknowledged. */
  readonly keys: string[] = [];
  readonly #logs = new Map<NodeId, string>();
  readonly #applied = new Map<LogIndex, Entry>();
  /** The group whose log this one continues, until the model has taken over its entries. */
  #parent: Group | undefined;

  constructor(origin: string, conditions: Conditions) {
    const { now } = conditions;
    this.origin = origin;
    this.foundedMs = now();
    this.reference = new ReferenceStore(() => ({ worldMs: now(), fastestMs: now() }));
    this.expiry = new ExpiryChecker(conditions);
  }

  /** The group has begun with an empty log, whatever its first directory had before. */
  founded(): void {
    this.#parent = undefined;
  }

  /** I26: an id belongs to one log. The directory of that log last had one of the group `before`. */
  opened(id: NodeId, incarnation: Uint8Array, before: Group | undefined): void {
    if (this.#logs.size === 0) this.#parent = before;
    const log = hexOf(incarnation);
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
    for (const earlier of inherited) if (earlier.index < entry.index) this.take(earlier);
    const known = this.#applied.get(entry.index);
    if (known === undefined) this.#applied.set(entry.index, { ...entry, data: entry.data.slice() });
    else if (known.term !== entry.term || !sameContent(known, entry)) {
      throw new Violation("I5", `two different entries are applied at index ${entry.index}`);
    }
    const steps = this.reference.take(entry);
    for (const step of steps) this.expiry.stepped(step);
    return steps;
  }

  /** I18: a member that has applied the entries up to `index` has the revision and the keys of the model. */
  compare(index: LogIndex, revision: number, keyCount: number): void {
    const model = this.reference.stateAt(index);
    if (revision === model.revision && keyCount === model.keys.length) return;
    const expected = `${model.keys.length} at ${model.revision}`;
    throw new Violation(
      "I18",
      `a member has ${keyCount} keys at revision ${revision}, and not ${expected}`,
    );
  }

  /** I27: a linearizable read has all that was acknowledged before it, which is the first `count` keys. */
  read(keys: ReadonlySet<string>, count: number): void {
    const lost = this.keys.slice(0, count).find((key) => !keys.has(key));
    if (lost !== undefined) throw new Violation("I27", `the acknowledged write ${lost} is lost`);
  }
}

/** I25: no second origin serves, unless the platform has done what no rule can make up for. */
export class Origins {
  /** Whether the platform has done such a thing. */
  mayBeNew = false;
  /** The groups that an instance has joined, in order. One that never had a leader does not count. */
  readonly served: Group[] = [];
  readonly #groups = new Map<string, Group>();
  readonly #conditions: Conditions;

  constructor(conditions: Conditions) {
    this.#conditions = conditions;
  }

  of(origin: string): Group {
    const group = this.#groups.get(origin) ?? new Group(origin, this.#conditions);
    this.#groups.set(origin, group);
    return group;
  }

  joined(origin: string): void {
    const group = this.of(origin);
    if (this.served.includes(group)) return;
    if (this.served.push(group) === 1 || this.mayBeNew) return;
    throw new Violation("I25", `a second group, ${origin.slice(0, 8)}, has formed without need`);
  }
}
