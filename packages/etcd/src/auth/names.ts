import type { ByteString } from "@quorate/store";

/** The name of a user or a role, as the store has it. */
export function nameFromWire(name: string): ByteString {
  return Buffer.from(name).toString("latin1");
}

/**
 * Converts the name of a user or a role from the store's bytes to the text that a message carries.
 */
export function nameToWire(name: ByteString): string {
  return Buffer.from(name, "latin1").toString();
}
