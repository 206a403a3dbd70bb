import type { RawChange } from "@quorate/store";
import type { ApiError } from "../api/error.ts";
import { EventParser, type ServerEvent } from "../api/event-parser.ts";
import { JsonFields } from "../api/json-fields.ts";
import { choiceIn } from "../api/store/key-range.ts";
import { entryIn, previousIn } from "../api/store/result-json.ts";
import { parseEventId, type WatchPosition } from "../api/store/watch-events.ts";
import { decodeRefusal } from "../calls/decode.ts";

/** A change, only progress, or the end of one of several watches. */
export interface WatchEvent {
  readonly position: WatchPosition;
  readonly change: RawChange | undefined;
  readonly isCurrent: boolean;
  /** The place of its watch in the request; undefined if it concerns all watches of the stream. */
  readonly watch?: number | undefined;
  /** Why that watch has ended. */
  readonly error?: ApiError;
}

/** Enough for a value and its previous one, if every byte takes six in JSON. */
const eventBytesMax = 20 * 1024 * 1024;

/** Finds the events of watches in the pieces of one response, wherever these are cut. */
export class EventReader {
  readonly #parser = new EventParser(eventBytesMax);

  /** The events that `piece` completes, which has one character per byte. Throws `invalid_argument`. */
  push(piece: string): readonly WatchEvent[] {
    return this.#parser.push(piece).flatMap((event) => watchEventOf(event) ?? []);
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
