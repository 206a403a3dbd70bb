import type { RawChange } from "@quorate/store";
import { ApiError } from "../api/error.ts";
import { JsonFields } from "../api/json-fields.ts";
import { choiceIn } from "../api/store/key-range.ts";
import { entryIn, previousIn } from "../api/store/result-json.ts";
import { parseEventId, type WatchPosition } from "../api/store/watch-events.ts";

/** A change, or only progress. */
export interface WatchEvent {
  readonly position: WatchPosition;
  readonly change: RawChange | undefined;
  readonly isCurrent: boolean;
}

/** Enough for a value and its previous one, if every byte takes six in JSON. */
const eventBytesMax = 16 * 1024 * 1024;

/** Finds the events of a watch in the pieces of one response, wherever these are cut. */
export class EventReader {
  /** The line and the event that are not complete yet. */
  #line = "";
  readonly #fields = new Map<string, string>();
  #bytes = 0;

  /** The events that `piece` completes, which has one character per byte. Throws `invalid_argument`. */
  push(piece: string): readonly WatchEvent[] {
    const events: WatchEvent[] = [];
    for (const [at, part] of piece.split("\n").entries()) {
      const event = at > 0 ? this.#endLine() : undefined;
      if (event !== undefined) events.push(event);
      this.#line += part;
      this.#bytes += part.length;
      if (this.#bytes > eventBytesMax) {
        throw new ApiError("invalid_argument", "an event is too long");
      }
    }
    return events;
  }

  #endLine(): WatchEvent | undefined {
    const line = this.#line.endsWith("\r") ? this.#line.slice(0, -1) : this.#line;
    this.#line = "";
    const [head, name] = /^(event|id|data): ?/.exec(line) ?? [];
    if (head !== undefined && name !== undefined) this.#fields.set(name, line.slice(head.length));
    if (line !== "") return undefined;
    const event = eventOf(this.#fields);
    this.#fields.clear();
    this.#bytes = 0;
    return event;
  }
}

/** `end` is skipped like any unknown event: if its reason lasts, the next request is refused with it. */
function eventOf(lines: ReadonlyMap<string, string>): WatchEvent | undefined {
  const [name = "message", id = "", data] = ["event", "id", "data"].map((each) => lines.get(each));
  if (data === undefined || (name !== "message" && name !== "progress")) return undefined;
  const fields = JsonFields.parse(Buffer.from(data, "latin1"));
  const change = name === "message" ? changeIn(fields) : undefined;
  return { position: parseEventId(id), change, isCurrent: fields.boolean("isCurrent") === true };
}

function changeIn(fields: JsonFields): RawChange {
  const kind = fields.require("kind", choiceIn(fields, "kind", ["put", "delete"]));
  return { kind, entry: entryIn(fields), previous: previousIn(fields) };
}
