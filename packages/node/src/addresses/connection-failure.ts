import { isError } from "@quorate/core";
import { systemCode } from "../system/system-code.ts";

/**
 * Returns a message that says why a connection failed. If a name resolves to several addresses,
 * Node.js gives the error a cause for each of them and no message of its own, so the causes are
 * joined.
 */
export function connectionFailure(error: Error & { readonly code?: string }): string {
  const causes = causesOf(error).flatMap((cause) =>
    isError(cause) && cause.message !== "" ? [cause.message] : [],
  );
  if (causes.length === 0) return error.code ?? "the connection failed";
  return [...new Set(causes)].join("; ");
}

/** Whether an attempt to connect was refused: by one address at least, if a name stands for several. */
export function wasRefused(error: Error): boolean {
  return causesOf(error).some((cause) => systemCode(cause) === "ECONNREFUSED");
}

/** Whether the other side has reset a connection. */
export function wasReset(error: Error): boolean {
  return causesOf(error).some((cause) => ["ECONNRESET", "EPIPE"].includes(systemCode(cause)));
}

function causesOf(error: Error): readonly unknown[] {
  return "errors" in error && Array.isArray(error.errors) ? error.errors : [error];
}
