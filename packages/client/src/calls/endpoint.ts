import { shown } from "@quorate/core";
import { ApiError } from "../api/error.ts";
import { parseDirectoryEndpoint } from "./dir.ts";

/**
 * Parses an endpoint. Throws `invalid_argument` unless it is `http://host:port`, `https://host:port` or
 * `dir:PATH`, and nothing more.
 */
export function parseEndpoint(text: string): URL {
  const url = parseDirectoryEndpoint(text) ?? urlOf(text);
  const isHttp = url?.protocol === "http:" || url?.protocol === "https:";
  if (isHttp && url.pathname === "/" && url.search === "" && url.hash === "") {
    return url;
  }
  throw new ApiError(
    "invalid_argument",
    `endpoint is ${shown(text)}, must be http://host:port, https://host:port, or dir:PATH for a data directory`,
  );
}

function urlOf(text: string): URL | undefined {
  try {
    // Not `URL.canParse`: once compiled, it accepts Latin-1 strings that the constructor refuses.
    return new URL(text);
  } catch {
    return undefined;
  }
}
