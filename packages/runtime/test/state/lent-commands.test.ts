import type { Entry } from "@quorate/core";
import { expect, test } from "vitest";
import type { Replica } from "../../src/index.ts";
import { openReplica } from "../../src/loop/open-replica.ts";
import { MemoryGroup, type MemoryProcess, replicaOptionsOf } from "../memory-group.ts";

test.each([
  [false, 0xdd],
  [undefined, 7],
])("with a ManualClock and keepsCommands: %s, a kept 7 becomes %d", async (keepsCommands, byte) => {
  let kept: Uint8Array[] = [];
  const apply = async (entries: readonly Entry[]): Promise<Uint8Array[]> => {
    await Promise.resolve();
    return (kept = entries.map(({ data }) => data));
  };
  const stateMachine = { keepsCommands, apply, query() {} };
  const group: MemoryGroup<Replica<unknown, void>> = new MemoryGroup((process: MemoryProcess) => {
    const own = { clock: group.clock, buffers: undefined, voters: [1], stateMachine };
    return openReplica({ ...replicaOptionsOf(process), ...own });
  });
  const replica = await group.start(1);
  const { result } = await group.done(replica.propose(Uint8Array.of(7)));
  expect([result, ...kept]).toEqual([Uint8Array.of(7), Uint8Array.of(byte)]);
});
