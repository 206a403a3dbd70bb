import { processWide } from "@quorate/core";

/**
 * What state machines that know sessions leave behind in this process, whoever wrote them: nothing else
 * about them shows it.
 */
export const sessionTraces: {
  /** The tables that may belong to any machine: all but those of machines that a replica is known to have. */
  strayTableCount: number;
  /** How many commands of sessions were decoded. */
  decodedCount: number;
  /** The machines that `exactlyOnce` has wrapped. */
  readonly wrapped: WeakSet<object>;
} = processWide("sessionTraces", () => ({
  strayTableCount: 0,
  decodedCount: 0,
  wrapped: new WeakSet(),
}));
