import { shown } from "@quorate/core";
import type { RawChange, Revision, WatchBatch } from "@quorate/store";
import { ApiError, errorJson } from "../error.ts";
import { bytesJson, entryJson } from "./result-json.ts";

/**
 * How far a watch has got: it has all changes up to `revision`, and the first `count` changes of
 * the next revision.
 */
export interface WatchPosition {
  readonly revision: Revision;
  readonly count: number;
}

/** The id of an event: `7` after all of revision 7, and `8.2` after two of the changes of revision 8. */
export function eventIdOf({ revision, count }: WatchPosition): string {
  return count === 0 ? String(revision) : `${revision + 1}.${count}`;
}

/**
 * Returns the position after the event with this id. Throws `invalid_argument` if the id is
 * malformed.
 */
export function parseEventId(id: string): WatchPosition {
  const [revision = 0, count = 0] = id.split(".", 2).map(Number);
  if (/^(\d+|[1-9]\d*\.[1-9]\d{0,14})$/.test(id) && Number.isSafeInteger(revision + 1)) {
    return { revision: count === 0 ? revision : revision - 1, count };
  }
  throw new ApiError(
    "invalid_argument",
    `last-event-id is ${shown(id)}, must be an id such as 7 or 8.2`,
  );
}

/**
 * The events for `batch`, without the changes that a reader at `start` already has. In a stream with several
 * watches, events have the place of their `watch` in the request.
 */
export function* batchEvents(
  batch: WatchBatch,
  start: WatchPosition,
  watch?: number,
): Generator<string, undefined> {
  const { changes, isCurrent } = batch;
  let count = 0;
  for (const [at, change] of changes.entries()) {
    const revision = change.entry.modRevision;
    count = changes[at - 1]?.entry.modRevision === revision ? count + 1 : 1;
    if (revision === start.revision + 1 && count <= start.count) continue;
    const next = changes[at + 1];
    if (next === undefined) {
      yield changeEvent({ revision: batch.revision, count: 0 }, change, isCurrent, watch);
      return;
    }
    const isInside = next.entry.modRevision === revision;
    yield changeEvent(
      isInside ? { revision: revision - 1, count } : { revision, count: 0 },
      change,
      false,
      watch,
    );
  }
  yield progressEvent(batch.revision, isCurrent, start, watch);
}

/**
 * Formats a change as a server-sent event. The event has no name, so that it reaches `onmessage`.
 */
function changeEvent(
  position: WatchPosition,
  change: RawChange,
  isCurrent: boolean,
  watch?: number,
): string {
  const { kind, entry, previous } = change;
  const { key, modRevision, index } = entry;
  const fields = kind === "put" ? entryJson(entry) : { key: bytesJson(key), modRevision, index };
  const data = { watch, kind, ...fields, previous: previous && entryJson(previous), isCurrent };
  return `id: ${eventIdOf(position)}\ndata: ${JSON.stringify(data)}\n\n`;
}

/** Says that all changes up to `revision` were sent. It never takes a reader back before `start`. */
export function progressEvent(
  revision: Revision,
  isCurrent: boolean,
  start: WatchPosition,
  watch?: number,
): string {
  const position = revision > start.revision ? { revision, count: 0 } : start;
  const data = JSON.stringify({ watch, revision: position.revision, isCurrent });
  return `event: progress\nid: ${eventIdOf(position)}\ndata: ${data}\n\n`;
}

/**
 * Says why a stream ends, and that an `EventSource` should come back in a second. As the first event of a
 * stream it must repeat `id`, which the reader could otherwise forget.
 */
export function endEvent(error: ApiError, id?: string): string {
  const idLine = id === undefined ? "" : `id: ${id}\n`;
  return `event: end\nretry: 1000\n${idLine}data: ${JSON.stringify(errorJson(error))}\n\n`;
}

/** Says why one of the watches of a stream ends. */
export function watchEndEvent(error: ApiError, watch: number): string {
  return `event: end\ndata: ${JSON.stringify({ watch, ...errorJson(error) })}\n\n`;
}
