import { JsonFields } from "./json-fields.ts";
import { utf8 } from "./utf8.ts";

/** Where batches are posted. */
export const batchPath = "/v1/batch";

/** The most requests in a batch. */
export const batchCountMax = 256;

/** One of the requests in the body of `POST /v1/batch`. */
export interface BatchedRequest {
  readonly method: string;
  /** With the query. */
  readonly path: string;
  /** Credentials are those of the batch. */
  readonly headers: Readonly<Record<string, string>>;
  readonly body: Uint8Array;
}

/** The answer to one of the requests in a batch. */
export interface BatchedAnswer {
  /** The position of the answered request in the batch, counted from 0. */
  readonly request: number;
  readonly status: number;
  readonly isReplay: boolean;
  /** The body of the answer, as JSON text. */
  readonly json: string;
}

/** The body of a batch. The bodies of `requests` must be UTF-8. */
export function encodeBatch(requests: readonly BatchedRequest[]): Uint8Array {
  const items = requests.map(({ method, path, headers, body }) => ({
    method,
    path,
    headers,
    body: body.length === 0 ? undefined : utf8.decode(body),
  }));
  return utf8.encode(JSON.stringify({ requests: items }));
}

/** The requests in the body of a batch. Throws `invalid_argument` or `too_large`. */
export function decodeBatch(bytes: Uint8Array): readonly BatchedRequest[] {
  const fields = JsonFields.parse(bytes);
  const items = fields.require("requests", fields.objects("requests", batchCountMax));
  fields.finish();
  return items.map((item) => {
    const request = {
      method: item.require("method", item.text("method")),
      path: item.require("path", item.text("path")),
      headers: headersIn(item),
      body: Buffer.from(item.text("body") ?? ""),
    };
    item.finish();
    return request;
  });
}

function headersIn(fields: JsonFields): Record<string, string> {
  const given: unknown = JSON.parse(fields.json("headers") ?? "{}");
  const headers = Object.entries(given ?? {}).map(([name, value]: [string, unknown]) => {
    if (typeof value !== "string") throw fields.invalid("headers", "must all be strings");
    return [name.toLowerCase(), value] as const;
  });
  return Object.fromEntries(headers);
}

/** The server-sent event with an answer. */
export function answerEvent({ request, status, isReplay, json }: BatchedAnswer): string {
  const head = `"request":${request},"status":${status},"isReplay":${isReplay}`;
  return `data: {${head},"body":${json.trimEnd()}}\n\n`;
}

/** The answer in the data of such an event. Throws `invalid_argument`. */
export function decodeBatchedAnswer(data: Uint8Array | string): BatchedAnswer {
  const fields = JsonFields.parse(data);
  return {
    request: fields.count("request"),
    status: fields.count("status"),
    isReplay: fields.boolean("isReplay") === true,
    json: fields.require("body", fields.json("body")),
  };
}
