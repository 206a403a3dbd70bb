import type { LogIndex } from "@quorate/core";
import type { Bytes, ByteString } from "../model/bytes.ts";
import { type KeyValue, type LeaseId, noLease, type Revision } from "../model/keys.ts";
import { small } from "../model/numbers.ts";
import { Hash, type Hashed } from "./hash.ts";
import { type Holder, lengthOf, type Page, peekAt, valueOf } from "./values.ts";

/**
 * The state of a key after one change. Its contents never change. A delete leaves a *tombstone*, which has
 * the `version` 0, no value, and 0 for its hashes.
 */
export class Version implements KeyValue, Holder, Hashed, Change {
  readonly key: ByteString;
  readonly createRevision: Revision;
  readonly modRevision: Revision;
  readonly version: number;
  readonly lease: LeaseId;
  readonly index: LogIndex;
  /**
   * The position of this version's change in this node's history, valid while the history still has
   * its revision.
   */
  readonly position: number;
  /**
   * The position of the key's delete in this node's history if a bulk delete has ended this version,
   * and otherwise -1. Only `Versions` uses it.
   *
   * @internal
   */
  endPosition: number;
  readonly firstHash: number;
  readonly secondHash: number;
  home: Bytes | Page;
  slot = 0;

  /**
   * The version refers to the value of `fields` without copying it, until `Values` stores the
   * value.
   */
  constructor(fields: KeyValue, position: number) {
    const { key, value, createRevision, modRevision, version, lease, index } = fields;
    this.key = key;
    this.home = value;
    this.createRevision = small(createRevision);
    this.modRevision = small(modRevision);
    this.version = version;
    this.lease = lease;
    this.index = small(index);
    this.position = position;
    // V8 takes a field with an initializer for a constant, and discards compiled code when it first changes.
    this.endPosition = -1;
    // Only the digests of older formats have tombstones, and they ask `hashOf`.
    const hash = version === 0 ? undefined : hashOf(fields);
    this.firstHash = hash?.firstHash ?? 0;
    this.secondHash = hash?.secondHash ?? 0;
  }

  /**
   * Always undefined. Together with `after`, this getter lets the first version of a key serve as
   * its own `Change`, which saves an object.
   */
  get before(): undefined {
    return undefined;
  }

  get after(): Version {
    return this;
  }

  /** The value, in a form that the caller may keep. Each access may make a new copy. */
  get value(): Bytes {
    return valueOf(this);
  }

  /** The length of the value, in bytes. */
  get valueBytes(): number {
    return lengthOf(this);
  }

  /** Returns the value for immediate use. The caller must not keep the result. */
  peek(): Bytes {
    return peekAt(this);
  }

  /** Returns this version as plain data, for callers of the store. */
  toEntry(value: Bytes = valueOf(this)): KeyValue {
    const { key, createRevision, modRevision, version, lease, index } = this;
    return { key, value, createRevision, modRevision, version, lease, index };
  }
}

/** Returns what a version or a tombstone with `fields` adds to a digest. */
export function hashOf(fields: KeyValue): Hashed {
  const { key, value, createRevision, modRevision, version, lease, index } = fields;
  const hash = new Hash().bytes(key).bytes(value);
  hash.word(key.length).word(value.length).number(index);
  // A key of format 1 keeps its hash, so that the upgrade need not visit it.
  if (createRevision !== index || modRevision !== index || version !== 1 || lease !== noLease) {
    hash.number(createRevision).number(modRevision).number(version).bytes(lease);
  }
  return hash;
}

/** A step in the history of a key. Either side may be a tombstone. */
export interface Change {
  readonly before: Version | undefined;
  readonly after: Version;
}

/** A change of a key that its revision has changed before. */
export interface RepeatedChange extends Change {
  readonly earlier: Change | RepeatedChange;
}

/** The key that a put has replaced; for a delete, the key as it was before the whole revision, as in etcd. */
export function previousOf(change: Change | RepeatedChange): Version | undefined {
  let first = change;
  while (change.after.version === 0 && "earlier" in first) first = first.earlier;
  return live(first.before);
}

/** `version`, unless it is a tombstone. */
export function live(version: Version | undefined): Version | undefined {
  return version === undefined || version.version === 0 ? undefined : version;
}

/** What a delete leaves of `key`. */
export function tombstone(key: ByteString, modRevision: Revision, index: LogIndex): KeyValue {
  return { key, value: "", createRevision: 0, modRevision, version: 0, lease: noLease, index };
}

/** A key of format 1, which has no revisions: the index of its entry stands for them. */
export function plainKey(key: ByteString, value: Bytes, index: LogIndex): KeyValue {
  return {
    key,
    value,
    createRevision: index,
    modRevision: index,
    version: 1,
    lease: noLease,
    index,
  };
}

/** The effort of handling `version` with all its bytes: see `TimeSlicer`. */
export function effortOf(version: Version): number {
  return 2 + ((version.key.length + version.valueBytes) >> 8);
}
