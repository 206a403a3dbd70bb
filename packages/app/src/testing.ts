/**
 * For tests: free TCP ports; disk, network, clock and randomness in memory; the suites that your own must
 * pass; and the functions that parse what peers say about themselves, to be tested with hostile bytes.
 */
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
export {
  freePorts,
  freeRange,
  checkWelcome,
  readRefusal,
  parseLineage,
  parseLoginToken,
  urisOf,
  parsePeerAddress,
} from "@quorate/node";
export {
  decodeTypedCommand,
  decodeTypedResult,
  encodeTypedCommand,
  readImage,
} from "@quorate/typed";
export {
  decodeNumbers,
  decodeQuestion,
  decodeStoreCommand,
  decodeStoreResult,
  encodeNumbers,
  encodeQuestion,
  encodeStoreCommand,
  StoreMachine,
  summarizeSnapshot,
} from "@quorate/store";
