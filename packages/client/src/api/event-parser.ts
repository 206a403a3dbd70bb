import { ApiError } from "./error.ts";

/** The content type of server-sent events. */
export const eventStreamType = "text/event-stream";

/** A server-sent event. */
export interface ServerEvent {
  readonly name: string;
  readonly id: string;
  /** In the characters of the chunks. */
  readonly data: string;
}

/** Finds the server-sent events in the chunks of one response, wherever these are cut. */
export class EventParser {
  readonly #eventBytesMax: number;
  /** The line and the event that are not complete yet. */
  #line = "";
  readonly #fields = new Map<string, string>();
  #bytes = 0;

  constructor(eventBytesMax: number) {
    this.#eventBytesMax = eventBytesMax;
  }

  /**
   * Takes the next chunk of the response, as text or with one character per byte, and returns the events that
   * it completes. Throws `invalid_argument` if an event is too long.
   */
  push(chunk: string): readonly ServerEvent[] {
    const events: ServerEvent[] = [];
    for (const [at, part] of chunk.split("\n").entries()) {
      const event = at > 0 ? this.#endLine() : undefined;
      if (event !== undefined) events.push(event);
      this.#line += part;
      this.#bytes += part.length;
      if (this.#bytes > this.#eventBytesMax) {
        throw new ApiError("invalid_argument", "an event is too long");
      }
    }
    return events;
  }

  #endLine(): ServerEvent | undefined {
    const line = this.#line.endsWith("\r") ? this.#line.slice(0, -1) : this.#line;
    this.#line = "";
    const fields = this.#fields;
    const [head, field] = /^(event|id|data): ?/.exec(line) ?? [];
    if (head !== undefined && field !== undefined) fields.set(field, line.slice(head.length));
    if (line !== "") return undefined;
    const [name = "message", id = "", data] = ["event", "id", "data"].map((each) =>
      fields.get(each),
    );
    fields.clear();
    this.#bytes = 0;
    return data === undefined ? undefined : { name, id, data };
  }
}

/** For each chunk of a response, the events that it completes. Throws as `EventParser.push` does. */
export async function* eventsIn(
  chunks: AsyncIterable<Uint8Array>,
  eventBytesMax: number,
): AsyncGenerator<readonly ServerEvent[], void> {
  const [parser, decoder] = [new EventParser(eventBytesMax), new TextDecoder()];
  for await (const chunk of chunks) yield parser.push(decoder.decode(chunk, { stream: true }));
}
