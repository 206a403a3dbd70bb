import type { Activity } from "@quorate/store";
import { expect, test } from "vitest";
import { LinkPair } from "../../test/link-pair.ts";
import { scripted } from "../../test/scripted-store.ts";
import { RemoteHolds } from "./holds.ts";
import type { Handle, LifeProtocol } from "./protocol.ts";

/** `told` returns the activities that the member knows of, the oldest first. */
function linked() {
  const { clock, pass } = scripted();
  const pair = new LinkPair(clock);
  const known = new Map<Handle, Activity>();
  pair.member.serve<Pick<LifeProtocol, "hold" | "release">>({
    hold: ([handle, activity]) => void known.set(handle, activity),
    release: ([handle]) => void known.delete(handle),
  });
  const told = (): Activity[] => {
    pair.application.flush();
    pair.toMember.deliver();
    return [...known.values()];
  };
  return { holds: new RemoteHolds(pair.application, clock), told, pass };
}

test("work that begins together is one hold, until the last has ended", () => {
  const { holds, told } = linked();
  const [endFirst, endSecond] = [holds.add("working"), holds.add("working")];
  expect(told()).toEqual(["working"]);
  endFirst();
  endFirst();
  expect(told()).toEqual(["working"]);
  endSecond();
  expect(told()).toEqual([]);
  holds.add("working");
  expect(told()).toEqual(["working"]);
});

test("later work, and another activity, have holds of their own", async () => {
  const { holds, told, pass } = linked();
  holds.add("working");
  await pass(10);
  holds.add("working");
  holds.add("stopping");
  expect(told()).toEqual(["working", "working", "stopping"]);
});
