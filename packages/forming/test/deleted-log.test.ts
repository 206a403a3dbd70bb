// The log of an instance is deleted, and the instance ends before it has saved its state.
import { assert } from "@quorate/core";
import type { MemoryDisk } from "@quorate/wal/testing";
import { innerOf } from "@quorate/runtime";
import { expect, test } from "vitest";
import { DeletableDisk } from "../../runtime/test/deletable-disk.ts";
import { replicaOf, World } from "./world.ts";

/** An instance that has the proof, and whose save begins 50 seconds later, when it has long left. */
async function rescuing(world: World) {
  const disk = new DeletableDisk();
  const [one] = await world.joined(1, { expect: 1, disk: disk as unknown as MemoryDisk });
  assert(one !== undefined, "there is one");
  await world.write(one, "a");
  disk.turn = new Promise((resolve) => world.clock.setTimer(50_000, resolve));
  disk.delete(...disk.names.filter((name) => name.endsWith(".wal")));
  void innerOf(replicaOf(one)).fileWatch?.check();
  await world.until(() => innerOf(replicaOf(one)).fileWatch?.trouble?.isDeleted === true);
  return { one, disk };
}

test.for(["finish", "close"] as const)(
  "%s waits for the save, and reports the file",
  async (end) => {
    const world = new World();
    const { one, disk } = await rescuing(world);
    const failures: string[] = [];
    replicaOf(one).subscribe(
      (event) => event.kind === "failed" && failures.push(event.error.message),
    );
    await world.done(one.instance[end]());
    expect(disk.saved).toHaveLength(1);
    expect(failures).toEqual([expect.stringContaining("is saved in saved-1")]);
  },
);
