import { RaftError } from "@quorate/core";
import { openReplica } from "@quorate/runtime";
import { expect, test, vi } from "vitest";
import type { DiskLockOptions } from "../../src/start/disk-lock.ts";
import { Ledger } from "../ledger.ts";
import { MemoryGroup, replicaOptionsOf } from "../memory-group.ts";

/** A node whose disk and lock note what is done to them, in `steps`. */
function watched(lockDisk?: DiskLockOptions["lockDisk"]) {
  const steps: string[] = [];
  const stateMachine = new Ledger();
  const release = async (): Promise<void> => {
    await new Promise<void>((resolve) => group.clock.defer(resolve));
    steps.push("release");
    throw new Error("nobody learns of this");
  };
  const lock = async () => {
    steps.push("lock");
    return { release };
  };
  const group = new MemoryGroup((process, failing?: "disk" | "network") => {
    process.disks.main.intercept = () => {
      if (steps.at(-1) !== "disk") steps.push("disk");
      return failing === "disk" ? "fail" : undefined;
    };
    if (failing === "network") {
      vi.spyOn(process.network, "open").mockRejectedValue(new Error("no port"));
    }
    return openReplica({
      ...replicaOptionsOf(process),
      voters: [1],
      stateMachine,
      lockDisk: lockDisk ?? lock,
    });
  });
  return { group, steps, stateMachine };
}

test("the lock is held from before the first use of the disk until after the last", async () => {
  const { group, steps } = watched();
  const replica = await group.start(1);
  await group.done(replica.propose("a"));
  const atClose = await group.done(replica.close().then(() => [...steps]));
  expect(atClose).toEqual(["lock", "disk", "release"]);
  await group.done(replica.close());
  expect(steps).toEqual(atClose);
});

test("a replica that fails releases its lock", async () => {
  const { group, steps, stateMachine } = watched();
  vi.spyOn(stateMachine, "apply").mockRejectedValue(new Error("a bug"));
  await expect(group.done((await group.start(1)).propose("a"))).rejects.toThrow(
    "state_machine_failed",
  );
  expect(steps).toEqual(["lock", "disk", "release"]);
});

test.each(["disk", "network"] as const)(
  "a start whose %s fails releases its lock once",
  async (failing) => {
    const { group, steps } = watched();
    await expect(group.start(1, failing)).rejects.toThrow(/storage_failed|no port/);
    expect(steps).toEqual(["lock", "disk", "release"]);
  },
);

test.each([
  ["locked: in use", () => Promise.reject(new RaftError("locked", "in use"))],
  ["or reject if the disk is in use", async () => false as never],
  ["must be a function", true as never],
])("a start without the lock leaves the disk alone: %s", async (message, lockDisk) => {
  const { group, steps } = watched(lockDisk);
  await expect(group.start(1)).rejects.toThrow(message);
  expect(steps).toEqual([]);
});
