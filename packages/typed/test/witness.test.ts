import { explain } from "@quorate/runtime";
import { expect, test } from "vitest";
import { longTest } from "../../../scripts/suite/effort.ts";
import { Group, type Version } from "./group.ts";
import { nextFormats } from "./next-format.ts";

const present: Version = { commands: ["add"] };
const witness: Version = { commands: [], isWitness: true };

longTest(
  "the members compare their states without the witness, and no node has a finding",
  async () => {
    const group = await Group.of(present, present, witness);
    for (let round = 0; round < 20; round++) {
      expect(await group.call(1 + (round % 2), "add")).toBe("done");
      await group.run(2000);
      for (const id of [1, 2, 3]) expect(explain(group.node(id).replica.status())).toEqual([]);
    }
    expect(group.node(1).replica.status().digest).toMatchObject({ agree: [2], unknown: [] });
    expect([1, 2].flatMap((id) => group.node(id).warnings)).toEqual([]);
  },
);

test.for(["up", "down"])(
  "neither a new command nor a new format waits for a witness that is %s",
  async (state) => {
    const group = await Group.of(present, present, witness);
    expect(await group.call(1, "add")).toBe("done");
    if (state === "down") await group.stop(3);
    const next: Version = { commands: ["add", "double"], formats: nextFormats };
    for (const id of [1, 2]) await group.start(id, next);
    await group.run(3000);
    expect(await group.call(2, "double")).toBe("done");
    expect(group.node(2).replica.status().format).toEqual({ used: 2, newest: 2, waitsFor: [] });
  },
);

test("a witness agrees to every command and format, and either member can be lost", async () => {
  const version = { commands: ["add"], formats: nextFormats };
  const group = await Group.of(version, version);
  await group.start(3, witness);
  await group.until(() => group.node(1).replica.status().format?.used === 2);
  group.kill(2);
  expect(await group.call(1, "add")).toBe("done");
  await group.compact(1);
  group.kill(1);
  await group.start(2, version);
  expect(await group.call(2, "add")).toBe("done");
  expect(await group.done(group.node(2).counts())).toEqual({ add: 2 });
});
