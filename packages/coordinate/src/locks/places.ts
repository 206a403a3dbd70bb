// This file encodes and decodes what the key of a holder or a waiter records about its process.
import { shortened, shown } from "@quorate/core";
import { type ByteString, type KeyValue, noLease } from "@quorate/store";
import { integer, lenient, objectOf, text } from "@quorate/wire";
import type { StorePlatform } from "../front/platform.ts";
import { jsonOf, parsed } from "./json.ts";
import type { LockPlace } from "./status.ts";
import { timeText } from "./time-text.ts";

const processLengthMax = 300;
/** How many holders of a semaphore a message names. */
const namedCountMax = 3;

/** What the writer of a key has said about itself. */
interface Note {
  readonly by?: string | undefined;
  readonly since?: number | undefined;
  readonly holders?: number | undefined;
  readonly priority?: number | undefined;
}

const noteShape = objectOf<Note>({
  by: lenient((value, name) => shortened(text(value, name), processLengthMax)),
  since: lenient(integer),
  holders: lenient(integer),
  priority: lenient(integer),
});

/** What this process says about itself in the keys that it puts into a queue. */
export class OwnNote {
  /** The value of such a key. */
  readonly value: ByteString;
  readonly #fields: object;

  /** The name of this process is added to `fields`. */
  constructor({ jobs }: StorePlatform, fields: object) {
    this.#fields = { ...fields, by: jobs?.process };
    this.value = jsonOf(this.#fields);
  }

  /** Returns the value for a holder that got the lock at the time of day `since`. */
  valueSince(since: number): ByteString {
    return jsonOf({ ...this.#fields, since });
  }
}

/** Returns the place that `entry` represents in the queue whose keys begin with `prefix`. */
export function placeOf(platform: StorePlatform, prefix: ByteString, entry: KeyValue): LockPlace {
  const { by, since = askedAtOf(entry.key.slice(prefix.length)) } = noteOf(entry);
  const key = platform.decodeText(entry.key);
  return { process: by, since, fence: entry.createRevision, key, lease: entry.lease };
}

/**
 * Returns the text that follows "is held by". It names the first few `holders`, out of `count` in
 * all.
 */
export function holdersText(holders: readonly LockPlace[], count: number): string {
  const named = holders.slice(0, namedCountMax).map(holderText);
  const more = count > named.length ? `, and ${count - named.length} more` : "";
  return named.join(", ") + more;
}

function holderText({ process, since, key, lease }: LockPlace): string {
  if (since === undefined || lease === noLease) {
    return `the key ${shown(key)}, which no lock has written`;
  }
  // A process of version 0.2.0 does not record its name.
  const who = process === undefined ? `an unnamed process with the lease ${lease}` : shown(process);
  return `${who} since ${timeText(since)}`;
}

/** What the value of `entry` says about its writer. The note is empty if the value has another format. */
export function noteOf(entry: KeyValue | undefined): Note {
  return (entry && parsed(entry.value, noteShape)) ?? {};
}

/**
 * Returns when a place was requested, given its key without the queue's prefix. Returns undefined
 * for a key that no lock has written.
 */
function askedAtOf(rest: ByteString): number | undefined {
  const [, digits] = /^([\da-z]{9})-[\da-f]{16}-/.exec(rest) ?? [];
  return digits === undefined ? undefined : Number.parseInt(digits, 36);
}
