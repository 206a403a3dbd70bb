import { expect, test } from "vitest";
import { Group } from "./group.ts";
import { nextFormats } from "./next-format.ts";

test("a witness agrees to every command and format, and either member can be lost", async () => {
  const version = { commands: ["add"], formats: nextFormats };
  const group = await Group.of(version, version);
  // The types know a witness only by an overload of its own.
  await group.start(3, version, { witness: true, stateMachine: undefined } as never);
  await group.until(() => group.node(1).replica.status().format?.used === 2);
  group.kill(2);
  expect(await group.call(1, "add")).toBe("done");
  await group.compact(1);
  group.kill(1);
  await group.start(2, version);
  expect(await group.call(2, "add")).toBe("done");
  expect(await group.done(group.node(2).counts())).toEqual({ add: 2 });
});
