import { RaftError, shown } from "@quorate/core";
import { type CallOptions, type Clock, inCurrentContext } from "@quorate/runtime";
import type { Revision } from "@quorate/store";
import { callFields, checkFields, type Fields, invalid } from "../front/checks.ts";
import type { Connection } from "../front/connection.ts";
import type { Entries } from "../front/entries.ts";
import { rangeOf } from "../front/keys.ts";
import { disposable, type StorePlatform } from "../front/platform.ts";
import { MirrorContents } from "./contents.ts";
import { Freshness } from "./freshness.ts";
import type { Mirror } from "./mirror.ts";
import type { MirrorChecker } from "./checker.ts";
import { Tracker } from "./tracker.ts";

/** Options of `mirror`. */
export interface MirrorOptions extends CallOptions {
  readonly bytesMax?: number | undefined;
}

const mirrorFields: Fields = { bytesMax: "positive", ...callFields };

/** The default of `bytesMax` is at least this. */
const defaultBytesMin = 16 * 1024 * 1024;
/** Otherwise it is this part of the heap. Decoded values take several times their bytes. */
const memoryShare = 1 / 16;

function defaultBytesMax(platform: StorePlatform): number {
  return Math.max(defaultBytesMin, Math.floor((platform.heapBytesMax?.() ?? 0) * memoryShare));
}

/** Loads a mirror. Rejects as a read does, and with `too_large`. */
export async function openMirror(
  connection: Connection,
  mirrorChecker: MirrorChecker,
  entries: Entries,
  prefix: string,
  options: MirrorOptions,
): Promise<Mirror<unknown>> {
  if (typeof prefix !== "string") {
    throw invalid(`mirror takes a prefix, such as "flags/": got ${shown(prefix)}`);
  }
  checkFields("the options of mirror", options, mirrorFields);
  const { platform } = connection;
  const { bytesMax = defaultBytesMax(platform), ...call } = options;
  const contents = new MirrorContents(entries, prefix, bytesMax);
  const freshness = new Freshness(platform, prefix);
  const tracker = new Tracker(connection, rangeOf(platform, prefix, "prefix"), contents, freshness);
  const close = mirrorChecker.add(tracker);
  try {
    await tracker.begin(call);
    if (tracker.isClosed) throw new RaftError("closed", "the store was closed");
  } catch (error) {
    close();
    throw error;
  }
  return disposable(
    new LocalMirror(platform.clock, contents, freshness, tracker, close),
    async () => close(),
  );
}

/** What readers get: a map without the methods that change it. */
class LocalMirror implements ReadonlyMap<string, unknown> {
  readonly #clock: Clock;
  readonly #contents: MirrorContents;
  readonly #freshness: Freshness;
  readonly #tracker: Tracker;
  readonly #close: () => void;

  constructor(
    clock: Clock,
    contents: MirrorContents,
    freshness: Freshness,
    tracker: Tracker,
    close: () => void,
  ) {
    this.#clock = clock;
    this.#contents = contents;
    this.#freshness = freshness;
    this.#tracker = tracker;
    this.#close = close;
  }

  get size(): number {
    return this.#contents.values.size;
  }

  get revision(): Revision {
    return this.#contents.revision;
  }

  get isCurrent(): boolean {
    return !this.#tracker.isClosed && this.#freshness.isCurrent;
  }

  get(key: string): unknown {
    return this.#contents.values.get(key);
  }

  has(key: string): boolean {
    return this.#contents.values.has(key);
  }

  keys(): MapIterator<string> {
    return this.#contents.sorted.keys();
  }

  values(): MapIterator<unknown> {
    return this.#contents.sorted.values();
  }

  entries(): MapIterator<[string, unknown]> {
    return this.#contents.sorted.entries();
  }

  [Symbol.iterator](): MapIterator<[string, unknown]> {
    return this.entries();
  }

  forEach(visit: (value: unknown, key: string, map: this) => void, self?: unknown): void {
    for (const [key, value] of this) visit.call(self, value, key, this);
  }

  onChange(listener: (keys: readonly string[]) => unknown): () => void {
    if (typeof listener !== "function") {
      throw invalid(`onChange takes a function: got ${shown(listener)}`);
    }
    const { listeners } = this.#tracker;
    // The same function may listen twice.
    const own = inCurrentContext(this.#clock, listener);
    listeners.add(own);
    return () => void listeners.delete(own);
  }

  close(): void {
    this.#close();
  }

  /** What `console.log` shows. */
  [Symbol.for("nodejs.util.inspect.custom")](): unknown {
    return this.#contents.isOutgrown ? "Mirror { <its keys exceed bytesMax> }" : new Map(this);
  }
}
