import type { IncomingHttpHeaders } from "node:http";
import { ApiError } from "@quorate/client";
import { bytesOf, errorAnswer, type WholeAnswer } from "./answer.ts";

/**
 * The part of a value that `range` asks for (RFC 9110, 14.2), given the answer with all of it. That answer
 * stands if there is no such header, if it asks for several parts or in other units, or if `if-range` names
 * another version.
 */
export function partOf(answer: WholeAnswer, headers: IncomingHttpHeaders): WholeAnswer {
  const { range = "", "if-range": version } = headers;
  if (answer.status !== 200) return answer;
  const whole = { ...answer, headers: { ...answer.headers, "accept-ranges": "bytes" } };
  const [, from, to] = /^bytes=(\d*)-(\d*)$/i.exec(range.trim()) ?? [];
  if (from === undefined || to === undefined || `${from}${to}` === "") return whole;
  if (version !== undefined && version !== answer.headers["etag"]) return whole;

  const body = bytesOf(answer);
  const { length } = body;
  const first = from === "" ? Math.max(0, length - Number(to)) : Number(from);
  const last = from === "" || to === "" ? length - 1 : Math.min(Number(to), length - 1);
  if (from !== "" && to !== "" && Number(to) < Number(from)) return whole;
  if (first > last) {
    const error = new ApiError("range_not_satisfiable", `the value has ${length} bytes`);
    return {
      ...errorAnswer(error, answer.index),
      headers: { "content-range": `bytes */${length}` },
    };
  }
  return {
    ...whole,
    status: 206,
    headers: { ...whole.headers, "content-range": `bytes ${first}-${last}/${length}` },
    body: body.subarray(first, last + 1),
  };
}
