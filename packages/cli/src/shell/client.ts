import { Client, type ClientOptions } from "@quorate/client";
import { timeoutMsMax } from "@quorate/client/internal";
import { type CredentialSettings, readCredentials } from "./credentials.ts";
import type { ClientTimeout } from "./options.ts";

/** The settings of every command that talks to servers. */
export interface ClientSettings extends CredentialSettings {
  readonly endpoints: readonly string[];
  readonly timeoutMs: number;
}

/** The default and the maximum timeout of a call, in milliseconds. */
export const callTimeoutMs: ClientTimeout = { usual: 10_000, most: timeoutMsMax };

/**
 * Calls `call` with a client, which is closed afterwards. Tells the user while no node can serve the call.
 */
export async function withClient<T>(
  settings: ClientSettings,
  call: (client: Client) => Promise<T>,
): Promise<T> {
  const client = new Client(clientOptionsOf(settings));
  try {
    return await call(client);
  } finally {
    client.close();
  }
}

/** How to reach the servers. Throws `CommandError`. */
export function clientOptionsOf(settings: ClientSettings): ClientOptions {
  const { endpoints, timeoutMs } = settings;
  return { ...readCredentials(settings), endpoints, timeoutMs, onRetry: sayRetry };
}

/** Tells the user why nothing has happened yet, and how long that may last. */
function sayRetry(reason: string, leftMs: number): void {
  const seconds = Math.ceil(leftMs / 1000);
  process.stderr.write(
    `quorate: ${reason.replace(/[.?]$/, "")}; trying again for up to ${seconds} s\n`,
  );
}
