import { punctuated, RaftError, shown } from "@quorate/core";
import {
  byteArrayOf,
  type Bytes,
  type ByteString,
  type KeyValue,
  type LeaseId,
  noLease,
  type Revision,
} from "@quorate/store";
import type { Codec } from "./codec.ts";
import type { StorePlatform } from "./platform.ts";
import { textOf } from "./text.ts";

/** A JSON value for which the caller has given no type. */
// oxlint-disable-next-line typescript/no-explicit-any -- as for JSON.parse; `as` gives checked types
export type Untyped = any;

/** A key as the store returns it. */
export interface KeyName {
  readonly key: string;
  /**
   * The exact bytes of the key. Present only if the key is not valid UTF-8, in which case `key`
   * contains U+FFFD.
   */
  readonly keyBytes?: Uint8Array;
}

/** A key with its value. */
export interface StoreEntry<Value = Untyped> extends KeyName {
  /** The decoded value. Reading it throws `malformed` if `error` is set. */
  readonly value: Value;
  /**
   * Why the value cannot be decoded. This field is set only in lists, watches and the results of
   * writes; `get` rejects instead.
   */
  readonly error?: RaftError;
  /**
   * The revision at which the key was last put.
   *
   * The revision of the store grows by 1 with each write that changes something. All changes of a
   * transaction share one revision.
   */
  readonly revision: Revision;
  /**
   * The revision at which the key was created: its first put, or its first put since it was last
   * deleted.
   */
  readonly createRevision: Revision;
  /**
   * How many times the key has been put since it was created, including the put that created it.
   */
  readonly version: number;
  /**
   * The lease that the key is attached to. The key is deleted when this lease ends. A lease that the key
   * has got from `ttlMs` ends in turn when the key is deleted or put again.
   */
  readonly lease: LeaseId | undefined;
}

/** Translates between the keys and values of a raw store and those of a caller. */
export class Entries {
  readonly platform: StorePlatform;
  readonly #codec: Codec;

  constructor(platform: StorePlatform, codec: Codec) {
    this.platform = platform;
    this.#codec = codec;
  }

  /** Throws `invalid_argument`. */
  encode(key: ByteString, value: unknown): Bytes {
    try {
      return this.#codec.encode(value);
    } catch (error) {
      throw explained("invalid_argument", `cannot store the value of ${this.shown(key)}`, error);
    }
  }

  /** Throws `malformed`. */
  decode({ key, value }: Pick<KeyValue, "key" | "value">): unknown {
    try {
      return this.#codec.decode(value);
    } catch (error) {
      throw this.#malformed(key, error);
    }
  }

  /** `key` for a message. */
  shown(key: ByteString): string {
    return shown(this.name(key).key);
  }

  name(bytes: ByteString): KeyName {
    const key = textOf(this.platform, bytes);
    if (key !== undefined) return { key };
    return { key: this.platform.decodeText(bytes), keyBytes: byteArrayOf(bytes) };
  }

  withValue<Value>(raw: Omit<KeyValue, "value">, value: Value): StoreEntry<Value> {
    const { key, keyBytes } = this.name(raw.key);
    const entry = entryOf(key, raw, value);
    return keyBytes === undefined ? entry : { ...entry, keyBytes };
  }

  /** Never throws: a foreign value must neither end a watch nor make an applied write look failed. */
  entry(raw: KeyValue): StoreEntry<unknown> {
    try {
      return this.withValue(raw, this.#codec.decode(raw.value));
    } catch (cause) {
      return withError(this.withValue(raw, undefined), this.#malformed(raw.key, cause));
    }
  }

  #malformed(key: ByteString, cause: unknown): RaftError {
    return explained("malformed", `cannot read the value of ${this.shown(key)}`, cause);
  }
}

/** Gives `target` an `error`, and a `value` that throws. */
export function withError<T extends { readonly value: unknown }>(target: T, error: RaftError): T {
  const get = (): never => {
    // A new one, whose stack leads to the code that uses the value.
    const message = `${punctuated(error.reason)} To skip such a value, look at \`error\` before \`value\``;
    throw new RaftError(
      error.code,
      message,
      error.cause === undefined ? {} : { cause: error.cause },
    );
  };
  return Object.defineProperty(Object.assign(target, { error }), "value", { get });
}

/** The entry for `raw`, whose key and value are decoded already. */
export function entryOf<Value>(
  key: string,
  raw: Omit<KeyValue, "value">,
  value: Value,
): StoreEntry<Value> {
  const { modRevision: revision, createRevision, version } = raw;
  const lease = raw.lease === noLease ? undefined : raw.lease;
  return { key, value, revision, createRevision, version, lease };
}

function explained(code: RaftError["code"], what: string, error: unknown): RaftError {
  const isOurs = error instanceof RaftError;
  const cause = isOurs ? error.cause : error;
  const reason = isOurs ? error.reason : String(error);
  return new RaftError(code, `${what}: ${reason}`, cause === undefined ? {} : { cause });
}
