export type { TestFunction, Until } from "./testing/conformance.ts";
export { clockConformance, type ClockHarness } from "./testing/clock-conformance.ts";
export { networkConformance } from "./testing/network-conformance.ts";
export type { NetworkHarness } from "./testing/network-group.ts";
export { randomConformance } from "./testing/random-conformance.ts";
export { LoopbackHub, type LoopbackFrame } from "./testing/loopback-hub.ts";
export { ManualClock } from "./testing/manual-clock.ts";
export { SeededRandom } from "./testing/seeded-random.ts";

// Released names, for the programs that use them. Nothing new joins them.
/** @deprecated Import it from `quorate/runtime`. */
export { readSessions } from "./sessions/snapshot.ts";
/** @deprecated Internal to Quorate, which tests it itself. */
export { decodeFlight, encodeFlight } from "./flight/file.ts";
/** @deprecated Internal to Quorate, which tests it itself. */
export { decodeNode, encodeNode } from "./leadership/calls.ts";
/** @deprecated Internal to Quorate, which tests it itself. */
export {
  decodeEntriesResponse as decodeLent,
  decodeEntriesRequest as decodeLoan,
  encodeEntriesResponse as encodeLent,
  encodeEntriesRequest as encodeLoan,
} from "./start/serve-entries.ts";
/** @deprecated Internal to Quorate, which tests it itself. */
export {
  decodeChanged,
  decodeChangeMembers,
  encodeChanged,
  encodeChangeMembers,
} from "./members/codec.ts";
/** @deprecated Internal to Quorate, which tests it itself. */
export { encodeSessions } from "./sessions/snapshot.ts";
