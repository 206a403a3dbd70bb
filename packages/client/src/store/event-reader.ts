import type { RawChange } from "@quorate/store";
import type { ApiError } from "../api/error.ts";
import { EventParser, type ServerEvent } from "../api/event-parser.ts";
import { JsonFields } from "../api/json-fields.ts";
import { choiceIn } from "../api/store/key-range.ts";
import { entryIn, previousIn } from "../api/store/result-json.ts";
import { parseEventId, type WatchPosition } from "../api/store/watch-events.ts";
import { decodeRefusal } from "../calls/decode.ts";

/**
 * An event in a stream of watches: a change, a report of progress, or the end of one of the
 * watches.
 */
export interface WatchEvent {
  readonly position: WatchPosition;
  readonly change: RawChange | undefined;
  readonly isCurrent: boolean;
  /**
   * The position of the event's watch in the request. Undefined if the event concerns all watches
   * of the stream.
   */
  readonly watch?: number | undefined;
  /** The error with which the event's watch has ended. */
  readonly error?: ApiError;
}

/** Enough for a value and its previous one, if every byte takes six in JSON. */
const eventBytesMax = 20 * 1024 * 1024;

/** Parses the events of watches from the chunks of one response, wherever the chunks are cut. */
export class EventReader {
  readonly #parser = new EventParser(eventBytesMax);

  /**
   * Takes the next chunk of the response, with one character per byte, and returns the events that
   * it completes. Throws `invalid_argument` if an event is malformed.
   */
  push(chunk: string): readonly WatchEvent[] {
    return this.#parser.push(chunk).flatMap((event) => watchEventOf(event) ?? []);
  }
}

function watchEventOf({ name, id, data }: ServerEvent): WatchEvent | undefined {
  if (name !== "message" && name !== "progress" && name !== "end") return undefined;
  const body = Buffer.from(data, "latin1");
  const fields = JsonFields.parse(body);
  const watch = fields.integer("watch", 0);
  if (name !== "end") {
    const change = name === "message" ? changeIn(fields) : undefined;
    const isCurrent = fields.boolean("isCurrent") === true;
    return { position: parseEventId(id), change, isCurrent, watch };
  }
  // If the reason for the end of a whole stream lasts, the next request is refused with it.
  if (watch === undefined) return undefined;
  const error = decodeRefusal({ method: "GET", status: 200, headers: {}, body });
  return { position: { revision: 0, count: 0 }, change: undefined, isCurrent: false, watch, error };
}

function changeIn(fields: JsonFields): RawChange {
  const kind = fields.require("kind", choiceIn(fields, "kind", ["put", "delete"]));
  return { kind, entry: entryIn(fields), previous: previousIn(fields) };
}
