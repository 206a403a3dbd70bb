// What the handler of typed state and its clients agree on. docs/reference/http.md describes it.
import { ApiError } from "./error.ts";
import { JsonFields } from "./json-fields.ts";

/**
 * The resources below the path of the handler, beside `/readyz` and `batchPath`. All take a `POST`, and the name
 * of a function follows the first three.
 */
export const typedPaths = {
  /** Runs a command or a query. */
  call: "/v1/call/",
  /** Runs a query. For a command, it only answers `{"isCommand":true}`. */
  query: "/v1/query/",
  /** Opens a session, if the client may make this call of a command. */
  session: "/v1/session/",
  /** Follows a list of queries. */
  watch: "/v1/watch",
} as const;

/**
 * The names of two events without an id, and with the data `{}`. A query may block its server's event loop, and would
 * block the next server too. So `begun` says that queries are about to run, and that silence is no reason to leave,
 * until `idle`. In a batch, `begun` has the place of its request as its id, and the answer ends it.
 */
export const progressEvents = { begun: "begun", idle: "idle" } as const;

/** The header with which a client asks for those events, which clients of 0.11.0 do not expect. */
export const progressHeader = "x-quorate-progress";

/** How many live queries one stream can have. */
export const watchCountMax = 256;

/** The arguments of a call as they were sent: in the encoding of typed state, or as a list in JSON. */
export interface SentCall {
  readonly name: string;
  readonly args: Uint8Array | readonly unknown[];
}

/** The call of `name` in `body`, which is `{"args":[…]}` or `{"data":"BASE64"}`. Throws `invalid_argument`. */
export function decodeCall(name: string, body: Uint8Array): SentCall {
  return callIn(name, JsonFields.parse(body));
}

/** The calls in `{"calls":[{"name":…,"args":[…]}]}`. Throws `invalid_argument` or `too_large`. */
export function decodeWatchedCalls(body: Uint8Array): readonly SentCall[] {
  const fields = JsonFields.parse(body);
  const calls = fields.require("calls", fields.objects("calls", watchCountMax));
  fields.finish();
  return calls.map((call) => callIn(call.require("name", call.text("name")), call));
}

function callIn(name: string, fields: JsonFields): SentCall {
  const args = dataIn(fields) ?? fields.list("args")?.map(({ value }) => value) ?? [];
  fields.finish();
  return { name, args };
}

/** The bytes in the field `data`, if there is one. Throws `invalid_argument`. */
export function dataIn(fields: JsonFields): Uint8Array | undefined {
  const data = fields.text("data");
  try {
    return data === undefined ? undefined : Uint8Array.fromBase64(data);
  } catch (cause) {
    throw new ApiError("invalid_argument", "data must be base64", { cause });
  }
}
