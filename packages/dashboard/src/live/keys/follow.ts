import { type CallError, callErrorOf } from "../calls/call.ts";
import { eventsAt, keepTrying, pause } from "../calls/stream.ts";
import { type Bytes, endOf, queryOf } from "./bytes.ts";
import { after, pageAt, type Rows, startOf } from "./folders.ts";
import { type Entry, entryOf, type KeysLocation } from "./store.ts";

/** What there is to see at a place. */
export interface KeysView {
  readonly place: KeysLocation;
  readonly page: Rows;
  /** The chosen key; undefined if there is none, or it has no value. */
  readonly entry: Entry | undefined;
  /** Whether the viewer may not read the chosen key. */
  readonly isRefused?: boolean;
}

/** The least time between two looks, in milliseconds. Slow looks, as at many large folders, lengthen it. */
const lookMsMin = 500;
const heartbeatMs = 5000;

/** The one range with all keys whose changes would show: a browser has only six connections to a host. */
export function watchedRange({ place, page, isRefused }: KeysView): {
  from: Bytes;
  to: Bytes | undefined;
} {
  const last = page.more ? page.rows.at(-1) : undefined;
  const from = startOf(place);
  const to = last ? after(last) : endOf(place.prefix);
  const { key } = place;
  if (key === "" || isRefused === true) return { from, to };
  return { from: key < from ? key : from, to: to !== undefined && key >= to ? `${key}\0` : to };
}

/**
 * Shows what is at `place`, and again whenever that changes, until `signal` is aborted.
 *
 * It looks, watches from the revision of that look until the first change, and looks again. So no change is
 * missed, a gap or a compaction needs nothing special, and a thousand changes a second cost no more than two.
 */
export function follow(
  place: KeysLocation,
  on: { readonly sight: (sight: KeysView) => void; readonly failure: (error: CallError) => void },
  signal: AbortSignal,
): Promise<void> {
  let entry: Entry | undefined;
  const attempt = async (onWorking: () => void): Promise<void> => {
    const beganMs = performance.now();
    const page = await pageAt(place, signal);
    const found =
      place.key === "" ? undefined : await entryOf(place.key, entry, signal).catch(orRefused);
    if (signal.aborted) return;
    entry = found === "refused" ? undefined : found;
    const sight = { place, page, entry, isRefused: found === "refused" };
    on.sight(sight);
    const rested = pause(Math.max(lookMsMin, 2 * (performance.now() - beganMs)), signal);
    const query = queryOf({ ...watchedRange(sight), fromRevision: page.revision + 1, heartbeatMs });
    try {
      for await (const { event } of eventsAt(`v1/watch?${query}`, signal, 3 * heartbeatMs)) {
        onWorking();
        if (event === undefined) break;
      }
    } catch (error) {
      // The viewer may lack the keys between the page and the chosen key. The looks then go on without a watch.
      orRefused(error);
    }
    await rested;
  };
  return keepTrying(attempt, (error) => error.code !== "compacted" && on.failure(error), signal);
}

/** Throws `error` again, unless it says that the viewer's roles lack a key. */
function orRefused(error: unknown): "refused" {
  if (callErrorOf(error).code === "permission_denied") return "refused";
  throw error;
}
