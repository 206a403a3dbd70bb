import type { Metadata } from "./exchange.ts";

/** The headers of a request, by their names in lower case. */
export type Headers = Readonly<Record<string, string | readonly string[] | undefined>>;

const unitMs: Readonly<Record<string, number>> = {
  H: 3_600_000,
  M: 60_000,
  S: 1000,
  m: 1,
  u: 1e-3,
  n: 1e-6,
};

/** The first value of a header. */
export function headerOf(headers: Headers, name: string): string | undefined {
  const value = headers[name];
  return typeof value === "object" ? value[0] : value;
}

/** What `headers` say about a call. Over JSON, the names of metadata begin with `prefix`. */
export function readMetadata(
  headers: Headers,
  commonName: string | undefined,
  prefix = "",
): Metadata {
  const timeout = headerOf(headers, "grpc-timeout");
  return {
    token: headerOf(headers, `${prefix}token`) ?? headerOf(headers, "authorization"),
    commonName,
    timeoutMs:
      timeout !== undefined && /^\d{1,8}[HMSmun]$/.test(timeout)
        ? Number.parseInt(timeout, 10) * (unitMs[timeout.slice(-1)] ?? 1)
        : undefined,
    // Node.js joins repeated headers with commas.
    needsLeader: headerOf(headers, `${prefix}hasleader`)?.startsWith("true") === true,
  };
}
