/**
 * For tests: a group with a clock of its own; fake stores; free ports; disk, network, clock and randomness in
 * memory; suites that your own must pass.
 */
export { fakeStore } from "./fake-store.ts";
export type { ReplicaTestGroup, TestControls, TestGroup } from "./test-group/api.ts";
export { testGroup } from "./test-group/test-group.ts";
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
