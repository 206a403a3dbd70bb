import { at, newEntry, RaftError } from "@quorate/core";
import { ManualClock } from "@quorate/runtime/testing";
import { expect, test, vi } from "vitest";
import { longTest } from "../../../../scripts/suite/effort.ts";
import { noMemory } from "../api/peer-texts.ts";
import { decodeSessionCommand } from "./command.ts";
import { exactlyOnce } from "./exactly-once.ts";
import { proposeWithKey } from "./once.ts";

/** A proposer that applies each command at once, with a result of `resultBytes`. */
function newProposer(resultBytes = 0) {
  const machine = exactlyOnce({
    apply: (entries: readonly unknown[]) => entries.map(() => new Uint8Array(resultBytes)),
    query() {},
  });
  let index = 0;
  async function propose(command: Uint8Array) {
    const entry = newEntry({ term: 1, index: ++index }, "command", command);
    return { index, result: at(await machine.apply([entry]), 0) };
  }
  const via = { replica: { propose }, clock: new ManualClock() };
  return { via, isReplay: async (key: string) => (await proposeWithKey(via, key, "a")).isReplay };
}

test("a key is remembered for 24 hours after its last use", async () => {
  const { via, isReplay } = newProposer();
  const wall = vi.spyOn(via.clock, "wall");
  const replays = [];
  for (const hours of [0, 24, 48, 72.001]) {
    wall.mockReturnValue(hours * 3_600_000);
    replays.push(await isReplay("k"));
  }
  expect(replays).toEqual([false, true, true, false]);
});

longTest("the latest 65,536 keys are remembered", async () => {
  const { isReplay } = newProposer();
  for (let key = 0; key <= 65_536; key++) await isReplay(String(key));
  expect([await isReplay("1"), await isReplay("0")]).toEqual([true, false]);
});

test("a command whose result was too large to keep is not applied again", async () => {
  const { isReplay } = newProposer(2 ** 20);
  expect(await isReplay("k")).toBe(false);
  await expect(isReplay("k")).rejects.toMatchObject({ code: "session_expired" });
});

test.for<[string, unknown, unknown, unknown?]>([
  ["key must have 1 to 64 bytes: got 0", "", "a"],
  ["key must have 1 to 64 bytes: got 66", "ü".repeat(33), "a"],
  ["key must be", undefined, "a"],
  ["key must be", ["k"], "a"],
  ["command must be", "k", 5],
  ["options must be", "k", "a", null],
  ["timeoutMs must be", "k", "a", { timeoutMs: 0 }],
])("bad input %# is never proposed: %s", async ([reason, key, command, options]) => {
  const { via } = newProposer();
  const propose = vi.spyOn(via.replica, "propose");
  const call = proposeWithKey(via, key as never, command as never, options as never);
  await expect(call).rejects.toThrow(reason);
  await expect(call).rejects.toMatchObject({ code: "invalid_argument" });
  expect(propose).not.toHaveBeenCalled();
});

test("a replica that was not awaited is refused", async () => {
  const via = { replica: Promise.resolve() as never, clock: new ManualClock() };
  await expect(proposeWithKey(via, "k", "a")).rejects.toThrow("await startReplica");
});

test("a machine without sessions never gets the command", async () => {
  const { via, isReplay } = newProposer();
  const propose = vi.spyOn(via.replica, "propose");
  propose.mockResolvedValue({ index: 1, result: new Uint8Array(0) });
  for (const key of ["first", "second"]) {
    await expect(isReplay(key)).rejects.toMatchObject({ code: "unsupported_version" });
  }
  const kinds = propose.mock.calls.map(([bytes]) => decodeSessionCommand(bytes).kind);
  expect(kinds).toEqual(["open", "open"]);
});

test("neither first calls nor a full memory leave sessions that would displace keys", async () => {
  const { via, isReplay } = newProposer();
  const propose = vi.spyOn(via.replica, "propose");
  await Promise.all([isReplay("a"), isReplay("b")]);
  vi.spyOn(via.clock, "now").mockReturnValue(via.clock.now() + 1000);
  propose.mockRejectedValueOnce(new RaftError("busy", noMemory));
  expect(await isReplay("a")).toBe(true);
  const commands = propose.mock.calls.map(([bytes]) => decodeSessionCommand(bytes));
  expect(commands.filter(({ kind }) => kind !== "once")).toMatchObject([
    { kind: "open" },
    { kind: "close", session: 1 },
    { kind: "close" },
  ]);
});
