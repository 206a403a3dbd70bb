import { assert, at, type LogIndex } from "@quorate/core";
import { isBlankAdmin, emitAdmin } from "../admin/fields.ts";
import { type Admin, blankAdmin } from "../model/admin.ts";
import type { ByteString } from "../model/bytes.ts";
import { type KeyValue, type LeaseId, noLease, type Revision } from "../model/keys.ts";
import { numberedLeaseId } from "../model/lease-id.ts";
import { historyDefault, type HistoryLimits } from "../model/limits.ts";
import { isReservedLease } from "../model/reserve.ts";
import type { Keyed } from "../tree/leaf.ts";
import { itemsOf, type Measure, Tree } from "../tree/tree.ts";
import type { TimeSlicer, Work } from "../tree/work.ts";
import { AllLeases } from "./all-leases.ts";
import { Hash, HashSum } from "./hash.ts";
import { type BulkDelete, History } from "./history.ts";
import { ImplicitLeases } from "./implicit-leases.ts";
import { KeyTotals, overhead } from "./key-totals.ts";
import { heapBytesOf, Values } from "./values.ts";
import { type Change, hashOf, live, type RepeatedChange, tombstone, Version } from "./version.ts";
import { type KeyBounds, Versions } from "./versions.ts";
import { type Checkpoint, type ReplicatedLease, emitCheckpoint, type View } from "./view.ts";

const measure: Measure<Version> = {
  weightOf: ({ version }) => (version === 0 ? 0 : 1),
  stampOf: ({ modRevision }) => modRevision,
};

/** What a change counts towards the limit of the history, besides its bytes. Part of the format. */
const changeBytes = 256;
/** What a window takes besides its key: it is an expiring key with a short value. */
const windowOverhead = overhead.key + overhead.implicitLease + heapBytesOf(8);
/** With what a member keeps to date it. */
const checkpointBytes = 304;

/**
 * Everything that the log has made of a store. The invariants hold between entries. Besides those at the
 * fields, each size and each sum of hashes is what counting the whole state again would give.
 */
export class State implements View {
  format = 1;
  revision: Revision = 0;
  compactedRevision: Revision = 0;
  grantCount = 0;
  limits: HistoryLimits = historyDefault;
  /** Invariant: has a tombstone only while the history has its change. */
  readonly keys: Tree<Version> = new Tree(measure);
  /** Invariant: its revisions never descend, and lie from `compactedRevision` to `revision`. */
  readonly history: History = new History();
  readonly versions: Versions = new Versions(this.keys, this.history);
  /** Invariant: no serial exceeds `grantCount`, and no id is also that of an implicit lease. */
  readonly granted: Tree<ReplicatedLease> = new Tree();
  /** Invariant: each belongs to exactly one key that exists, and refers to its newest version. */
  readonly implicit: ImplicitLeases<Version> = new ImplicitLeases();
  readonly leases: View["leases"] = new AllLeases(this.granted, this.implicit);
  /** Invariant: has exactly the keys whose lease is not implicit. Each such lease is in `granted`. */
  readonly attachments: Tree<Keyed> = new Tree();
  clock: Checkpoint | undefined;
  droppedCount = 0;
  /** What the history counts towards its limit. */
  historyBytes = 0;
  readonly #values = new Values();
  readonly #keyTotals = new KeyTotals();
  /** Of the history without its tombstones, the leases and the administration. */
  readonly #otherSum = new HashSum();
  /** Of the tombstones in the history. From format 4 on, it is not kept, since bulk deletes make none. */
  readonly #tombstoneSum = new HashSum();
  #admin = blankAdmin;
  /** The memory of granted leases and of their attachments. */
  #leaseBytes = 0;
  /** The memory of the leases of locks, leaders and jobs. */
  #reservedLeaseBytes = 0;

  /** The memory of keys and leases that is in the heap. */
  get heapBytes(): number {
    const implicitBytes = overhead.implicitLease * this.implicit.count;
    return this.#keyTotals.heapBytes + this.#leaseBytes + implicitBytes;
  }

  /** The memory of values that is outside the heap. */
  get arrayBytes(): number {
    return this.#keyTotals.arrayBytes;
  }

  /** The memory of the keys and leases of locks, leaders and jobs. */
  get reservedBytes(): number {
    return this.#keyTotals.reservedBytes + this.#reservedLeaseBytes;
  }

  /** The memory of the windows of rate limits. */
  get windowBytes(): number {
    return windowOverhead * this.implicit.windowCount + this.implicit.windowKeyBytes;
  }

  get admin(): Admin {
    return this.#admin;
  }

  /** The state as it is now, for good. Not within a transaction. */
  view(): View {
    const keys = this.keys.copy();
    const history = this.history.view();
    const granted = this.granted.copy();
    const implicit = this.implicit.copy();
    return {
      format: this.format,
      revision: this.revision,
      compactedRevision: this.compactedRevision,
      grantCount: this.grantCount,
      limits: this.limits,
      keys,
      history,
      versions: this.versions.copy(keys, history),
      admin: this.#admin,
      leases: new AllLeases(granted, implicit),
      granted,
      implicit,
      clock: this.clock,
      droppedCount: this.droppedCount,
      attachments: this.attachments.copy(),
    };
  }

  /** Sets or removes `key` without a trace in the history. Returns what it was. */
  overwrite(key: ByteString, fields: KeyValue | undefined): Version | undefined {
    const before = this.keys.get(key);
    this.#replace(key, before, fields && this.#newVersion(fields, -1));
    if (before !== undefined) this.#values.release(before);
    return before;
  }

  /** Changes a key whose newest version is `before`. Returns the next. */
  change(before: Version | undefined, fields: KeyValue): Version {
    assert(this.versions.at(before, Infinity) === live(before), "an expired key is not changed");
    const after = this.#newVersion(fields, this.history.end);
    const change = before === undefined ? after : this.#changeOf(before, after);
    this.#replace(fields.key, before, after);
    this.history.push(change);
    this.#countChange(change, 1);
    return after;
  }

  /**
   * Deletes the key of `before`, whose implicit lease has been removed, at the next revision. This cannot
   * be undone.
   */
  expire(before: Version, index: LogIndex): void {
    assert(before.version > 0, "a key that expires exists");
    const after = new Version(tombstone(before.key, this.revision + 1, index), this.history.end);
    const change = { before, after };
    this.keys.set(after);
    this.#keyTotals.count(before, -1);
    this.history.push(change);
    this.#countChange(change, 1);
  }

  /**
   * Does what `expire` would do for each of `versions`, at the revisions from the next on, without
   * looking them up. They are pruned once no lease remains that ends by `untilMs`.
   */
  expireInBulk(versions: readonly Version[], index: LogIndex, untilMs: number): KeyBounds {
    for (const version of versions) {
      this.#keyTotals.count(version, -1);
      this.#countPast(version.key, version, 1);
    }
    return this.versions.deleteInBulk(versions, this.revision + 1, index, untilMs);
  }

  /** Takes back the newest change. */
  undo(): void {
    const change = this.history.pop();
    assert(change.after.modRevision === this.revision + 1, "no committed change is undone");
    this.#replace(change.after.key, change.after, change.before);
    this.#countChange(change, -1);
    this.#values.release(change.after);
    if (change.after.lease !== change.before?.lease) this.implicit.remove(change.after.lease);
  }

  /** Whether the oldest change has to go: the history is too long, or part of its revision has gone. */
  get hasSurplus(): boolean {
    const { history } = this;
    if (history.start === history.end) return false;
    const keptRevision = this.#isOverLimits() ? this.revision : this.compactedRevision;
    return history.revisionAt(history.start) < keptRevision;
  }

  /** Forgets the changes before `revision`. */
  *compact(revision: Revision, slicer: TimeSlicer): Work {
    const { history } = this;
    this.compactedRevision = revision;
    while (history.start < history.end && history.revisionAt(history.start) < revision) {
      if (slicer.spend(this.forgetOldest())) yield;
    }
  }

  /**
   * Forgets the oldest change, so that its revision can no longer be read. Of a bulk delete, it also
   * forgets what else is over the limits. Returns the effort.
   */
  forgetOldest(): number {
    const { history, keys } = this;
    const bulk = history.bulkAt(history.start);
    if (bulk !== undefined) return this.#forgetInBulk(bulk);
    const change = history.at(history.start);
    const { before, after } = change;
    history.shift();
    if (this.compactedRevision <= after.modRevision) this.compactedRevision = after.modRevision + 1;
    this.#countChange(change, -1);
    if (before !== undefined) this.#values.release(before);
    if (after.version === 0 && keys.get(after.key) === after) keys.deleteAll([after]);
    return after.version === 0 ? 3 : 0.5;
  }

  setAdmin(admin: Admin): void {
    this.#countAdmin(-1);
    this.#admin = admin;
    this.#countAdmin(1);
  }

  /**
   * Returns the number for a lease that the store itself begins. It is that of the next revision if
   * possible, because revisions are not used again, not even after a restore.
   */
  freeLeaseNumber(slicer: TimeSlicer): number {
    let number = Math.max(this.revision, this.implicit.lastNumber) + 1;
    while (this.granted.weight > 0 && this.granted.get(numberedLeaseId(number)) !== undefined) {
      number += 1;
      slicer.add(1);
    }
    return number;
  }

  /** Replaces the implicit lease of `key` with `lease`, which has the same id. */
  promoteLease(key: ByteString, lease: ReplicatedLease): void {
    this.implicit.remove(lease.key);
    this.addLease(lease);
    this.#attach(lease.key, key);
  }

  addLease(lease: ReplicatedLease): void {
    this.granted.set(lease);
    this.#countLease(lease, 1);
  }

  /** Replaces `lease` with `by`, which must have the same id. */
  replaceLease(lease: ReplicatedLease, by: ReplicatedLease): void {
    assert(by.key === lease.key, "a lease keeps its id");
    this.#countLease(lease, -1);
    this.addLease(by);
  }

  removeLease(lease: ReplicatedLease): void {
    this.granted.delete(lease.key);
    this.#countLease(lease, -1);
  }

  /** The number of keys and their hash; from format 2 on, also a hash of everything else. */
  digest(): Uint8Array {
    const bytes = new DataView(new ArrayBuffer(this.format === 1 ? 16 : 24));
    bytes.setBigUint64(0, BigInt(this.versions.keyCount));
    bytes.setInt32(8, this.#keyTotals.hashes.firstHash);
    bytes.setInt32(12, this.#keyTotals.hashes.secondHash);
    if (this.format > 1) {
      const sum = new HashSum();
      sum.count(this.#otherSum, 1);
      if (this.format < 4) sum.count(this.#tombstoneSum, 1);
      const hash = new Hash().word(sum.firstHash).word(sum.secondHash);
      hash.number(this.revision).number(this.compactedRevision).number(this.grantCount);
      hash.number(this.limits.countMax).number(this.limits.bytesMax);
      if (this.format > 3) this.#pourImplicit(hash);
      bytes.setInt32(16, hash.firstHash);
      bytes.setInt32(20, hash.secondHash);
    }
    return new Uint8Array(bytes.buffer);
  }

  /** Asserts all invariants. This reads the whole state, so it is for tests and the simulator. */
  verify(): void {
    const recount = new State();
    recount.setAdmin(this.#admin);
    this.#verifyKeysAndLeases(recount);
    let revision = this.compactedRevision;
    for (let position = this.history.start; position < this.history.end; position++) {
      const change = this.history.at(position);
      assert(change.after.modRevision >= revision, "the history is in order");
      revision = change.after.modRevision;
      recount.#countChange(change, 1);
    }
    assert(revision <= this.revision, "every change is committed");
    assert(this.#keyTotals.hashes.equals(recount.#keyTotals.hashes), "the hashes of keys add up");
    assert(this.#otherSum.equals(recount.#otherSum), "the other hashes add up");
    assert(this.format > 3 || this.#tombstoneSum.equals(recount.#tombstoneSum), "deletes add up");
    for (const size of ["heapBytes", "arrayBytes", "reservedBytes", "historyBytes"] as const) {
      assert(this[size] === recount[size], `the ${size} add up`);
    }
  }

  /** Asserts the links between keys and leases, and counts both in `recount`. */
  #verifyKeysAndLeases(recount: State): void {
    const implicit = this.implicit.verify();
    for (const version of this.versions.verify()) {
      const { key, lease } = version;
      recount.#keyTotals.count(version, 1);
      if (implicit.get(lease) === version) recount.implicit.count += 1;
      else if (lease !== noLease) {
        assert(this.granted.get(lease) !== undefined, "a key has its own lease or a granted one");
        assert(this.attachments.get(lease + key) !== undefined, "a key is attached to its lease");
        recount.#attach(lease, key);
      }
    }
    assert(this.implicit.count === recount.implicit.count, "every implicit lease has a key");
    assert(this.attachments.weight === recount.attachments.weight, "every attachment has a key");
    for (const lease of itemsOf(this.granted)) {
      assert(lease.serial <= this.grantCount, "every grant is counted");
      assert(!implicit.has(lease.key), "no lease is both granted and implicit");
      recount.#countLease(lease, 1);
    }
  }

  #pourImplicit(hash: Hash): void {
    const { hashes, lastNumber } = this.implicit;
    hash
      .word(hashes.firstHash)
      .word(hashes.secondHash)
      .number(lastNumber)
      .number(this.droppedCount);
    if (this.clock !== undefined) emitCheckpoint(this.clock, hash);
  }

  #isOverLimits(): boolean {
    const { history, limits } = this;
    return history.end - history.start > limits.countMax || this.historyBytes > limits.bytesMax;
  }

  #forgetInBulk(bulk: BulkDelete): number {
    const { history } = this;
    const { versions, position, revision } = bulk;
    const first = history.start - position;
    // The newest revision is always kept.
    const end = Math.min(versions.length, this.revision - revision);
    let place = first;
    do {
      const version = at(versions, place++);
      history.shift();
      this.#countPast(version.key, version, -1);
      this.#values.release(version);
    } while (place < end && this.#isOverLimits() && history.bulkAt(history.start) === bulk);
    this.compactedRevision = Math.max(this.compactedRevision, revision + place);
    return 0.5 + (place - first) / 8;
  }

  #changeOf(before: Version, after: Version): Change | RepeatedChange {
    if (before.modRevision !== after.modRevision) return { before, after };
    return { before, after, earlier: this.history.at(before.position) };
  }

  #newVersion(fields: KeyValue, position: number): Version {
    const version = new Version(fields, position);
    this.#values.keep(version);
    return version;
  }

  #replace(key: ByteString, from: Version | undefined, to: Version | undefined): void {
    if (to === undefined) this.keys.delete(key);
    else this.keys.set(to);
    const removed = live(from);
    const added = live(to);
    if (removed !== undefined) this.#keyTotals.count(removed, -1);
    if (added !== undefined) this.#keyTotals.count(added, 1);
    const had = from?.lease ?? noLease;
    const has = to?.lease ?? noLease;
    // The new lease comes first, since it has just been added, and so needs no search.
    const isImplicit = to !== undefined && has !== noLease && this.implicit.attach(has, to);
    if (had === has) return;
    if (had !== noLease) this.#detach(had, key);
    if (has !== noLease && !isImplicit) this.#attach(has, key);
  }

  #attach(id: LeaseId, key: ByteString): void {
    this.attachments.set({ key: id + key });
    this.#leaseBytes += overhead.attachment + key.length;
  }

  /** An implicit lease stays until the change can no longer be undone. */
  #detach(id: LeaseId, key: ByteString): void {
    if (this.implicit.has(id)) return;
    this.attachments.delete(id + key);
    this.#leaseBytes -= overhead.attachment + key.length;
  }

  #countChange({ before, after }: Change, sign: number): void {
    // Whether there still was a tombstone is no part of the state: snapshots leave out compacted ones.
    this.#countPast(after.key, live(before), sign);
    if (after.version > 0) this.#otherSum.count(after, sign);
    else if (this.format < 4) this.#tombstoneSum.count(hashOf(after), sign);
  }

  /** Counts a change of `key` that has replaced `previous`, except for the version that it has made. */
  #countPast(key: ByteString, previous: Version | undefined, sign: number): void {
    this.historyBytes += sign * (changeBytes + key.length + (previous?.valueBytes ?? 0));
    if (previous !== undefined) this.#otherSum.count(previous, sign);
  }

  #countAdmin(sign: number): void {
    if (isBlankAdmin(this.#admin)) return;
    const hash = new Hash();
    emitAdmin(this.#admin, {
      number: (number) => hash.number(number),
      bytes: (bytes) => hash.word(bytes.length).bytes(bytes),
    });
    this.#otherSum.count(hash, sign);
  }

  #countLease({ key, ttlMs, serial, isUnheld, checkpoint }: ReplicatedLease, sign: number): void {
    const hash = new Hash().bytes(key).number(ttlMs).number(serial);
    if (isUnheld === true) hash.word(1);
    if (checkpoint !== undefined) emitCheckpoint(checkpoint, hash);
    const bytes = overhead.lease + (checkpoint === undefined ? 0 : checkpointBytes);
    this.#leaseBytes += sign * bytes;
    if (isReservedLease(key)) this.#reservedLeaseBytes += sign * bytes;
    this.#otherSum.count(hash, sign);
  }
}
