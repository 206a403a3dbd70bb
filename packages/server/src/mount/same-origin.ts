import type { IncomingHttpHeaders } from "node:http";
import { ApiError } from "@quorate/client";

/**
 * Throws `forbidden` if a browser makes the request for a page of another origin: it may add the cookies of
 * the application's login. Browsers send `sec-fetch-site` only with HTTPS and to this machine, but `origin`
 * with every `POST`, and whenever another origin is to read the answer. Other programs send neither.
 */
export function checkSameOrigin(headers: IncomingHttpHeaders): void {
  const { origin, "sec-fetch-site": site } = headers;
  if (site === "same-origin" || site === "none") return;
  if (site !== undefined) throw new ApiError("forbidden", "the request comes from another site");
  if (origin === undefined) return;
  const hosts = [headers.host, headers[":authority"], headers["x-forwarded-host"]];
  const own = hosts.map((host) =>
    String(host ?? "")
      .split(",")[0]
      ?.trim()
      .toLowerCase(),
  );
  const [, host] = /^https?:\/\/(.+)$/.exec(origin.toLowerCase()) ?? [];
  if (host !== undefined && own.includes(host)) return;
  throw new ApiError(
    "forbidden",
    "the request comes from another origin; behind a proxy, pass on the header host with its port, " +
      "or set x-forwarded-host",
  );
}
