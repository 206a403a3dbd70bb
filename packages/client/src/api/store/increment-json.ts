import { type Increment, type Incremented, noLease } from "@quorate/store";
import { JsonFields } from "../json-fields.ts";
import { base64 } from "./operation-json.ts";

/** The body of `POST /v1/increment`. Throws `invalid_argument`. */
export function decodeIncrement(body: Uint8Array): Increment {
  const fields = JsonFields.parse(body);
  const increment = {
    key: fields.require("key", fields.bytes("key")),
    by: fields.integer("by") ?? 1,
    max: fields.integer("max"),
    min: fields.integer("min"),
    ttlMs: fields.integer("ttlMs", 1),
    restarts: fields.boolean("restarts"),
  };
  fields.finish();
  return increment;
}

/** What `decodeIncrement` takes. */
export function incrementJson({ key, by, max, min, ttlMs, restarts }: Increment): object {
  return { key: base64(key), by, max, min, ttlMs, restarts };
}

/** The fields of the answer. */
export function incrementedJson(incremented: Incremented): object {
  const { succeeded, value, lease, isNewLease, leftMs } = incremented;
  return { succeeded, value, ...(lease !== noLease && { lease, isNewLease, leftMs }) };
}

/** What `incrementedJson` has made. */
export function incrementedIn(fields: JsonFields): Incremented {
  const leftMs = fields.integer("leftMs", 0);
  return {
    succeeded: fields.require("succeeded", fields.boolean("succeeded")),
    value: fields.integer("value"),
    lease: fields.text("lease") ?? noLease,
    isNewLease: fields.boolean("isNewLease") ?? false,
    ...(leftMs !== undefined && { leftMs }),
  };
}
