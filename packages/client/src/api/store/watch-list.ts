import type { WatchRequest } from "@quorate/store";
import { JsonFields } from "../json-fields.ts";
import { allKeys, choiceIn, keyRangeFields, keyRangeIn } from "./key-range.ts";
import type { QueryFields } from "./query-fields.ts";
import { bytesJson } from "./result-json.ts";
import { eventIdOf, parseEventId } from "./watch-events.ts";

/** The most watches in one stream. */
const watchCountMax = 10_000;

/** One of the watches in the body of `POST /v1/watch`. */
export interface ListedWatch {
  readonly request: WatchRequest;
  /** How many changes of the first revision the client already has. */
  readonly count: number;
  /** Whether to begin now if the first revision is compacted. */
  readonly orLater: boolean;
}

/** Takes a watch. `lastEventId`, unless empty, overrides its start. Throws `invalid_argument`. */
export function watchIn(
  fields: JsonFields | QueryFields,
  lastEventId: string,
): Pick<ListedWatch, "request" | "count"> {
  const request = {
    ...keyRangeIn(fields, allKeys),
    from: fields.integer("fromRevision", 1),
    only: choiceIn(fields, "only", ["put", "delete"]),
    previous: fields.boolean("previous"),
  };
  if (lastEventId === "") return { request, count: 0 };
  const { revision, count } = parseEventId(lastEventId);
  return { request: { ...request, from: revision + 1 }, count };
}

/** The watches in a body. Throws `invalid_argument` or `too_large`. */
export function decodeWatchList(body: Uint8Array): readonly ListedWatch[] {
  const fields = JsonFields.parse(body);
  const items = fields.require("watches", fields.objects("watches", watchCountMax));
  fields.finish();
  if (items.length === 0) throw fields.invalid("watches", "is empty, must have at least one");
  return items.map((item) => {
    const watch = watchIn(item, item.text("lastEventId") ?? "");
    const orLater = item.boolean("orLater") === true;
    item.finish();
    return { ...watch, orLater };
  });
}

/** The body from which `decodeWatchList` takes `watches` again. */
export function encodeWatchList(watches: readonly ListedWatch[]): Uint8Array {
  const items = watches.map((watch) => {
    const { only, previous } = watch.request;
    const keys = Object.entries(keyRangeFields(watch.request));
    return {
      ...Object.fromEntries(keys.map(([name, key]) => [name, bytesJson(key)])),
      only,
      previous,
      lastEventId: lastEventIdOf(watch),
      orLater: watch.orLater ? true : undefined,
    };
  });
  return Buffer.from(JSON.stringify({ watches: items }));
}

/** The id of the event after which `watch` begins; undefined if it begins now. */
export function lastEventIdOf({ request: { from }, count }: ListedWatch): string | undefined {
  return from === undefined ? undefined : eventIdOf({ revision: from - 1, count });
}
