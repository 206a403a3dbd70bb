import { backupFilesIn, decodeBackupClaim } from "@quorate/forming";
import { Violation } from "../../../../src/checking/checker.ts";
import type { SimulatedTarget, TargetObserver } from "../ports/backup-target.ts";
import type { Group, Origins } from "./origins.ts";

/** A backup target with its checker. */
export type CheckedTarget = SimulatedTarget<BackupChecker>;

/** A backup that has arrived in the target. */
interface Stored {
  readonly name: string;
  readonly group: Group;
  readonly index: number;
}

/** What the checker of backups needs of its world. */
interface BackupWorld {
  /** Runs a checker inside a callback of the library. */
  check(check: () => void): void;
  /** Adds a line to the trace, after the name of the target. */
  tell(text: () => string): void;
}

/**
 * I27: a group that takes the target begins neither from nothing nor from an older state while a sound backup
 * exists, and the last backup that has some write is never removed. The order of backups is taken from what
 * their groups have done, and not from the numbers in their names. Each target has a checker.
 */
export class BackupChecker implements TargetObserver {
  readonly #origins: Origins;
  readonly #world: BackupWorld;
  /** The backups that the target has, by name. */
  readonly #present = new Map<string, Stored>();
  /** All backups that no fault has damaged, including those that instances have removed. */
  #sound: readonly Stored[] = [];
  /** For each group that has claimed the target, the sound backups at its last claim before it began. */
  readonly #offered = new Map<Group, readonly Stored[]>();
  /** The groups whose latest claim says that they have ended. */
  readonly #released = new Set<Group>();
  #claimNumber = 0;

  constructor(origins: Origins, world: BackupWorld) {
    this.#origins = origins;
    this.#world = world;
  }

  hasReleased(group: Group): boolean {
    return this.#released.has(group);
  }

  /** The keys in the newest backup that the target has of `group`, or undefined if it has none. */
  keysOf(group: Group): readonly string[] | undefined {
    const newest = [...this.#present.values()].findLast((backup) => backup.group === group);
    return newest && keysIn(newest);
  }

  stored(name: string, content: Uint8Array): void {
    const { backups, claims } = backupFilesIn([{ name, bytes: 0 }]);
    const claim = claims.length > 0 ? decodeBackupClaim(content) : undefined;
    this.#world.tell(() => `stores ${name} ${claim ? JSON.stringify(claim) : ""}`);
    for (const { origin, index } of backups) {
      const backup = { name, group: this.#origins.of(origin), index };
      this.#sound = [...this.#sound, backup];
      this.#present.set(name, backup);
    }
    const number = claims[0]?.number ?? 0;
    // A claim that lands late may find its name free again, and then counts for nothing.
    if (claim === undefined || number <= this.#claimNumber) return;
    this.#claimNumber = number;
    this.#claimed(claim);
  }

  removed(name: string): void {
    const backup = this.#present.get(name);
    this.#present.delete(name);
    if (backup === undefined || !this.#sound.includes(backup)) return;
    const others = [...this.#present.values()];
    if (others.some(({ group, index }) => group === backup.group && index >= backup.index)) return;
    this.#world.check(() => {
      const left = new Set(others.flatMap(keysIn));
      const lost = keysIn(backup).find((key) => !left.has(key));
      if (lost === undefined) return;
      throw new Violation("I27", `${name} is removed, and no other backup has ${lost}`);
    });
  }

  torn(name: string): void {
    this.#sound = this.#sound.filter((backup) => backup.name !== name);
  }

  /** A person has removed all files. */
  emptied(): void {
    this.#present.clear();
    this.#sound = [];
    this.#claimNumber = 0;
  }

  /** A person has copied the files with these `names` from the target that `source` checks. */
  copied(source: BackupChecker, names: readonly string[]): void {
    this.#sound = source.#sound.filter(({ name }) => names.includes(name));
    for (const backup of this.#sound) this.#present.set(backup.name, backup);
  }

  /** An instance has founded `group`, from the backup `name` or from nothing. */
  founded(group: Group, name: string | undefined): void {
    const source = this.#sound.find((backup) => backup.name === name);
    const better = (this.#offered.get(group) ?? this.#sound).find(
      (other) => source === undefined || this.#isLater(other, source),
    );
    if (better !== undefined) throw passedOver(group, name ?? "nothing", better);
    if (source !== undefined) group.inherit(keysIn(source));
  }

  /** An instance has begun `group` from its log of `former`. Only an order allows that without a claim. */
  continued(group: Group, former: Group, isOrdered: boolean): void {
    const offered = this.#offered.get(group) ?? (isOrdered ? [] : this.#sound);
    const better = offered.find((other) =>
      this.#isLater(other, { group: former, index: Infinity }),
    );
    if (better !== undefined) throw passedOver(group, "the log of an earlier group", better);
    const indexes = offered.flatMap((backup) => (backup.group === former ? backup.index : []));
    if (indexes.length > 0) group.inherit(former.keysAt(Math.max(...indexes)));
  }

  #claimed({ origin, holdMs, source }: ReturnType<typeof decodeBackupClaim>): void {
    const group = this.#origins.of(origin);
    if (holdMs === 0) this.#released.add(group);
    else this.#released.delete(group);
    if (group.hasLogs) return;
    this.#offered.set(group, this.#sound);
    if (source === undefined) return;
    // An origin whose directories were put back has backups of two histories.
    const backup = this.#sound.findLast(
      (one) => one.group.origin === source.origin && one.index === source.index,
    );
    group.restoredFrom(backup?.group ?? this.#origins.of(source.origin), source.index);
  }

  #isLater(one: Stored, other: Omit<Stored, "name">): boolean {
    if (one.group === other.group) return one.index > other.index;
    return one.group.foundedMs > other.group.foundedMs && !one.group.hasLostToEarlier;
  }
}

function keysIn({ group, index }: Stored): string[] {
  return group.keysAt(index);
}

function passedOver({ origin }: Group, source: string, better: Stored): Violation {
  return new Violation(
    "I27",
    `the group ${origin.slice(0, 8)} begins from ${source}, and not from ${better.name}`,
  );
}
