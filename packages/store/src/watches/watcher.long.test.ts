import { expect, test } from "vitest";
import { DrivenMachine, put } from "../../test/driven-machine.ts";
import { prefixRange } from "../model/keys.ts";
import { TimeSlicer } from "../tree/work.ts";
import { WatchHub } from "./hub.ts";

test("a Watcher searches the history only if one of its keys has changed", async () => {
  const others = Array.from({ length: 2000 }, (_, number) => put(`k${number}`));
  const { view } = new DrivenMachine([put("a"), put("b"), { kind: "delete", key: "b" }, ...others]);
  let restCount = 0;
  const defer = (resume: () => void): void => {
    restCount += 1;
    queueMicrotask(resume);
  };
  const hub = new WatchHub(() => view, new TimeSlicer(100, { defer }), 10);
  const { revision } = view;
  hub.onRevision(revision);
  const quiet = await hub.open(prefixRange("a"), 2).next();
  expect(quiet).toEqual({ changes: [], revision, isCurrent: true });
  expect(restCount).toBe(0);
  const deleted = await hub.open({ key: "b" }, 3).next();
  expect(deleted).toMatchObject({ changes: [{ kind: "delete" }], revision });
});
