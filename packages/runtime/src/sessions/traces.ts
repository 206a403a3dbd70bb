import { processWide } from "@quorate/core";

/**
 * The signs that state machines in this process support sessions. A user's machine may wrap `exactlyOnce` or
 * keep a `SessionTable` of its own, and no property of the machine shows that.
 */
export const sessionTraces: {
  /** The tables that may belong to any machine: all but those of machines that a replica is known to have. */
  strayTableCount: number;
  /** How many commands of sessions were decoded. */
  decodedCount: number;
  /** The machines that `exactlyOnce` has wrapped. */
  readonly wrapped: WeakSet<object>;
  /** Called with each `SessionTable` that gets a command. Set only while a replica looks for its table. */
  onTableUsed: ((table: object) => void) | undefined;
} = processWide("sessionTraces", () => ({
  strayTableCount: 0,
  decodedCount: 0,
  wrapped: new WeakSet(),
  onTableUsed: undefined,
}));
