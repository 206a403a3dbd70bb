/**
 * For tests: a group with a clock of its own; fake stores; free ports; disk, network, clock and randomness in
 * memory; suites that your own must pass.
 */
export { fakeStore } from "./fake-store.ts";
export { type TestGroup, testGroup } from "./test-group/group.ts";
export type { TestGroupOptions } from "./test-group/options.ts";
export {
  clockConformance,
  LoopbackHub,
  ManualClock,
  networkConformance,
  randomConformance,
  SeededRandom,
  type ClockHarness,
  type LoopbackFrame,
  type NetworkHarness,
  type TestFunction,
  type Until,
} from "@quorate/runtime/testing";
export {
  diskConformance,
  MemoryDisk,
  type ConformanceTools,
  type DiskFault,
  type DiskOperation,
  type MemoryDiskOptions,
  type UnsyncedPart,
} from "@quorate/wal/testing";
export { freePorts, freeRange } from "@quorate/node";
export { StoreMachine } from "@quorate/store";

// Released names, for the programs that use them. Nothing new joins them.
/** @deprecated Internal to Quorate, which tests it itself. */
export {
  checkWelcome,
  readRefusal,
  parseLineage,
  parseLoginToken,
  urisOf,
  parsePeerAddress,
} from "@quorate/node";
/** @deprecated Internal to Quorate, which tests it itself. */
export {
  decodeTypedCommand,
  decodeTypedResult,
  encodeTypedCommand,
  readImage,
} from "@quorate/typed";
/** @deprecated Internal to Quorate, which tests it itself. */
export {
  decodeNumbers,
  decodeReleasedCommand as decodeStoreCommand,
  decodeReleasedQuestion as decodeQuestion,
  decodeReleasedResult as decodeStoreResult,
  encodeNumbers,
  encodeQuestion,
  encodeStoreCommand,
  summarizeSnapshot,
} from "@quorate/store";
