import type { ByteString } from "@quorate/store";

/** The name of a user or a role, as the store has it. */
export function nameFromWire(name: string): ByteString {
  return Buffer.from(name).toString("latin1");
}

/** Such a name, as a message has it. */
export function nameToWire(name: ByteString): string {
  return Buffer.from(name, "latin1").toString();
}
