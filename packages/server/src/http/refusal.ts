import type { IncomingMessage } from "node:http";
import type { Duplex } from "node:stream";
import { ApiError, type ApiErrorCode } from "@quorate/client";
import { methodOf, type Resource } from "@quorate/client/internal";
import { shown } from "@quorate/core";
import { bytesOf, errorAnswer, type WholeAnswer } from "./answer.ts";

/** The answer to a method that the resource does not support; `allowed` lists those that it does. */
export function methodNotAllowed(method: string, allowed: readonly string[]): WholeAnswer {
  const allow = allowed.join(", ");
  const message = `the method is ${method}, must be one of ${allow}`;
  return { ...errorAnswer(new ApiError("method_not_allowed", message)), headers: { allow } };
}

/**
 * Throws `unsupported_media_type` unless the request declares a JSON body. A page of another origin can make
 * a browser send that only after asking for permission, which is refused.
 */
export function refuseOtherThanJson(request: Pick<IncomingMessage, "headers">): void {
  const type = request.headers["content-type"] ?? "";
  if (/^application\/json *(;|$)/i.test(type)) return;
  throw new ApiError(
    "unsupported_media_type",
    `content-type is ${shown(type)}, must be application/json`,
  );
}

/**
 * Refuses a request with a header that changes its meaning in a way that this server does not support: to
 * ignore such a header would be to do something else than what was asked.
 */
export function refuseUnsupported(
  request: IncomingMessage,
  kind: Resource["kind"] | "batch",
): void {
  const { headers } = request;
  const { expect, "transfer-encoding": coding } = headers;
  if (expect !== undefined && !/^100-continue$/i.test(expect)) {
    throw new ApiError("expectation_failed", `expect is ${shown(expect)}, must be 100-continue`);
  }
  if (coding !== undefined && !/^chunked$/i.test(coding)) {
    throw new ApiError("not_implemented", `transfer-encoding is ${shown(coding)}, must be chunked`);
  }
  const isRead = methodOf(request) === "GET";
  if (!isRead && headers["content-range"] !== undefined) {
    throw new ApiError(
      "invalid_argument",
      "there is a content-range: only whole values are written",
    );
  }
  const isTagged = kind === "key";
  if (
    headers["if-unmodified-since"] !== undefined &&
    !(isTagged && headers["if-match"] !== undefined)
  ) {
    throw new ApiError("not_implemented", "nothing here has a date: use if-match with an etag");
  }
  if (isTagged) return;
  if (headers["if-match"] !== undefined || (!isRead && headers["if-none-match"] !== undefined)) {
    throw new ApiError("not_implemented", "only values have an etag, and support conditions");
  }
}

/** Answers something that could not be parsed as a request, for which there is no `ServerResponse`. */
export function answerClientError(error: Error & { code?: string }, socket: Duplex): void {
  if (!socket.writable || error.code === "ECONNRESET") {
    socket.destroy();
    return;
  }
  const advice = error.code === "HPE_INVALID_URL" ? ": percent-encode its path and query" : "";
  const refusal = new ApiError(
    clientErrorCode(error.code),
    `the request could not be read${advice}`,
  );
  const body = bytesOf(errorAnswer(refusal));
  const head = [
    `HTTP/1.1 ${refusal.status} ${refusal.code}`,
    "connection: close",
    "content-type: application/json",
    `content-length: ${body.length}`,
  ];
  socket.end(Buffer.concat([Buffer.from(`${head.join("\r\n")}\r\n\r\n`), body]));
}

function clientErrorCode(code: string | undefined): ApiErrorCode {
  switch (code) {
    case "HPE_HEADER_OVERFLOW":
      return "head_too_large";
    case "ERR_HTTP_REQUEST_TIMEOUT":
      return "request_timeout";
    default:
      return "bad_request";
  }
}
