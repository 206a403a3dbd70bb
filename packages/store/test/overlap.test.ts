import { expect, test } from "vitest";
import { decodeStoreCommand, encodeStoreCommand } from "../src/format/command.ts";
import { restoreState } from "../src/format/restorer.ts";
import { encodeStoreSnapshot } from "../src/format/snapshot.ts";
import { prefixRange } from "../src/model/keys.ts";
import { historyDefault } from "../src/model/limits.ts";
import { overlapping, type TransactionOperation } from "../src/model/operations.ts";
import { State } from "../src/state/state.ts";
import { previousOf } from "../src/state/version.ts";
import { TimeSlicer } from "../src/tree/work.ts";
import { DrivenMachine } from "./driven-machine.ts";
import { Members } from "./members.ts";

const all = { kind: "delete", ...prefixRange("") } as const;
const put = (key: string, value: string) => ({ kind: "put", key, value }) as const;
const replacing: TransactionOperation = {
  kind: "transaction",
  comparisons: [],
  success: [put("b", "new"), all, put("a", "new")],
  failure: [],
};

test("a transaction overlaps only if it says so, in a command of format 3", () => {
  expect(() => encodeStoreCommand([{ kind: "write", operation: replacing }])).toThrow("only once");
  const bytes = encodeStoreCommand([{ kind: "write", operation: overlapping(replacing) }]);
  expect([...bytes.subarray(0, 2)]).toEqual([3, 0x10]);
  expect(decodeStoreCommand(bytes)).toMatchObject({
    steps: [{ operation: overlapping(replacing) }],
  });
  expect(decodeStoreCommand(Uint8Array.of(2, 4, ...bytes.subarray(2))).kind).toBe("malformed");
});

test("a snapshot keeps a revision that changes keys twice, also at the start of the history", async () => {
  const store = new DrivenMachine([put("a", "old"), put("b", "old")]);
  store.step({ kind: "upgrade", limits: historyDefault, format: 3 });
  store.write(overlapping(replacing));
  store.step({ kind: "compact", revision: store.view.revision });
  const copy = new State();
  await restoreState(copy, ReadableStream.from(encodeStoreSnapshot(store.view)), new TimeSlicer());
  expect(copy.digest()).toEqual(store.machine.digest());
  const { history } = copy;
  const changes = [0, 1, 2, 3].map((at) => history.at(history.start + at));
  expect(
    changes.map((change) => [change.after.key, change.after.version, previousOf(change)?.value]),
  ).toEqual([
    ["b", 2, "old"],
    ["a", 0, "old"],
    ["b", 0, "old"],
    ["a", 1, undefined],
  ]);
});

test("it stays out of the log until all members can apply it, and takes no other write with it", async () => {
  const members = await Members.ready({ formatMax: 2 });
  const write = () => {
    const { store } = members.leader;
    const writes = [put("c", ""), overlapping(replacing), put("d", "")].map((one) =>
      store.write(one),
    );
    return members.done(Promise.allSettled(writes));
  };
  const [before, refused, after] = await write();
  expect([before?.status, after?.status]).toEqual(["fulfilled", "fulfilled"]);
  expect(refused).toMatchObject({
    reason: { code: "unsupported_version", outcome: "not-applied" },
  });
  expect(refused).toMatchObject({
    reason: { reason: expect.stringContaining("upgrade all members") as string },
  });

  for (const id of [1, 2, 3]) await members.start(id);
  await members.until(() => members.all.every(({ store }) => store.machine.format >= 3));
  expect((await write()).map(({ status }) => status)).toEqual([
    "fulfilled",
    "fulfilled",
    "fulfilled",
  ]);
});
