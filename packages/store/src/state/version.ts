import type { LogIndex } from "@quorate/core";
import type { Bytes, ByteString } from "../model/bytes.ts";
import { type KeyValue, type LeaseId, noLease, type Revision } from "../model/keys.ts";
import { small } from "../model/numbers.ts";
import { Hash, type Hashed } from "./hash.ts";
import { type Holder, lengthOf, type Page, peekAt, valueOf } from "./values.ts";

/** What one change made of a key. It never changes. A delete leaves a *tombstone*, whose `version` is 0. */
export class Version implements KeyValue, Holder, Hashed, Change {
  readonly key: ByteString;
  readonly createRevision: Revision;
  readonly modRevision: Revision;
  readonly version: number;
  readonly lease: LeaseId;
  readonly index: LogIndex;
  /** Where its change is in this node's history, if that still has its revision. */
  readonly position: number;
  readonly firstHash: number;
  readonly secondHash: number;
  home: Bytes | Page;
  slot = 0;

  /** Has the very value of `fields`, until `Values` keeps it. */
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
    const hash = new Hash().bytes(key).bytes(value);
    hash.word(key.length).word(value.length).number(index);
    // A key of format 1 keeps its hash, so that the upgrade need not visit it.
    if (createRevision !== index || modRevision !== index || version !== 1 || lease !== noLease) {
      hash.number(createRevision).number(modRevision).number(version).bytes(lease);
    }
    this.firstHash = hash.firstHash;
    this.secondHash = hash.secondHash;
  }

  /** With `after`, this lets the first version of a key stand for its own change, which saves an object. */
  get before(): undefined {
    return undefined;
  }

  get after(): Version {
    return this;
  }

  /** Its value, to keep. It may be a new copy each time. */
  get value(): Bytes {
    return valueOf(this);
  }

  /** The length of its value. */
  get valueBytes(): number {
    return lengthOf(this);
  }

  /** Its value, to look at but not to keep. */
  peek(): Bytes {
    return peekAt(this);
  }

  /** As plain data, for callers. */
  toEntry(value: Bytes = valueOf(this)): KeyValue {
    const { key, createRevision, modRevision, version, lease, index } = this;
    return { key, value, createRevision, modRevision, version, lease, index };
  }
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
  return version?.version === 0 ? undefined : version;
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
