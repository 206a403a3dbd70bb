import { open } from "node:fs/promises";
import { join } from "node:path";
import { confStateOf, encodeConfChange, type Entry, newConfChange, newEntry } from "@quorate/core";
import { encodeMembersDelta, originIdBytes } from "@quorate/wire";
import { expect, test } from "vitest";
import { inspectDataDir } from "../src/recovery/inspect-data-dir.ts";
import { planRecovery, type SurvivorElsewhere } from "../src/recovery/plan.ts";
import { temporaryDirectory } from "./processes.ts";
import { command, leaveDirectory } from "./survivors.ts";

const first: Entry = newEntry({ term: 1, index: 1 }, "no-op");

async function elsewhere(path: string): Promise<SurvivorElsewhere> {
  const { log, trail } = await inspectDataDir(path);
  return { id: log.identity?.nodeId ?? 0, trail };
}

test("what a survivor knows to be committed is kept, though another has a later term", async () => {
  const directory = await temporaryDirectory();
  const group = [1, 2, 3, 4, 5];
  // Node 3 led term 2, and nobody took its entry. The leader of term 3 committed the one of term 1.
  const knowing = await leaveDirectory(join(directory, "2"), {
    ...{ id: 2, group, entries: [first, command(1, 2)] },
    hardState: { term: 3, vote: 0, commitIndex: 2 },
  });
  const deposed = await leaveDirectory(join(directory, "3"), {
    ...{ id: 3, group, entries: [first, command(2, 2), command(2, 3)] },
    hardState: { term: 2, vote: 3, commitIndex: 1 },
  });
  const into = join(directory, "new");
  const both = { dataDirs: [deposed, knowing], into };
  const right = { from: { id: 2 }, lastIndex: 2, certainIndex: 2, mayBeLost: true };
  expect(await planRecovery(both)).toMatchObject(right);
  expect(await planRecovery({ ...both, from: deposed, force: true })).toMatchObject({
    ...{ from: { id: 3 }, lastIndex: 3, certainIndex: 1, commitIndex: 2, mayBeLost: true },
  });
  // The same, where each is on a machine of its own.
  const others = [await elsewhere(knowing)];
  await expect(planRecovery({ dataDirs: [deposed], into, others })).rejects.toThrow(
    "node 2 has the entry at index 2 of term 1, which is known to be committed, but node 3 does not",
  );
  const told = { dataDirs: [knowing], into, others: [await elsewhere(deposed)] };
  expect(await planRecovery(told)).toMatchObject(right);
});

test("of half a group nothing is lost, but for what is given up or damaged", async () => {
  const directory = await temporaryDirectory();
  const group = [1, 2, 3, 4];
  const hardState = { term: 2, vote: 0, commitIndex: 1 };
  const behind = await leaveDirectory(join(directory, "1"), {
    ...{ id: 1, group, entries: [first, command(1, 2)], hardState },
  });
  const ahead = await leaveDirectory(join(directory, "2"), {
    ...{ id: 2, group, entries: [first, command(2, 2)], hardState },
  });
  const into = join(directory, "new");
  const whole = { dataDirs: [ahead], into, others: [await elsewhere(behind)] };
  expect(await planRecovery(whole)).toMatchObject({ lostVoters: [3, 4], mayBeLost: false });
  const others = [{ ...(await elsewhere(behind)), isDamaged: true }];
  expect(await planRecovery({ ...whole, others })).toMatchObject({
    ...{ lostVoters: [1, 3, 4], mayBeLost: true },
  });
  // The other log is as long, and of a later term.
  const forced = { dataDirs: [behind], into, others: [await elsewhere(ahead)], force: true };
  expect(await planRecovery(forced)).toMatchObject({ lostVoters: [3, 4], mayBeLost: true });
});

test("those who were a majority until the last change may have gone on before it counted", async () => {
  const directory = await temporaryDirectory();
  const change = newConfChange([{ kind: "add-voter", id: 4 }]);
  const data = encodeConfChange(change, confStateOf([1, 2, 3, 4]));
  const changed = newEntry({ term: 1, index: 2 }, "conf-change", data);
  // Nodes 1 and 2 of three may have committed the next entry with the change.
  const left = await leaveDirectory(join(directory, "3"), {
    ...{ id: 3, entries: [first, changed], hardState: { term: 1, vote: 0, commitIndex: 2 } },
  });
  const others = [{ ...(await elsewhere(left)), id: 4 }];
  const options = { dataDirs: [left], into: join(directory, "new"), others };
  expect(await planRecovery(options)).toMatchObject({ lostVoters: [1, 2], mayBeLost: true });
});

test("nothing is promised of a snapshot whose content is damaged", async () => {
  const directory = await temporaryDirectory();
  const left = await leaveDirectory(join(directory, "1"), {
    ...{ id: 1, entries: [first, command(1, 2), command(1, 3)], snapshotIndex: 2 },
    hardState: { term: 1, vote: 0, commitIndex: 3 },
  });
  const { log } = await inspectDataDir(left);
  const file = await open(join(left, log.snapshots[0]?.name ?? ""), "r+");
  await file.write("rot", 100_000);
  await file.close();
  const options = { dataDirs: [left], into: join(directory, "new") };
  for (const upToIndex of [undefined, 3]) {
    await expect(planRecovery({ ...options, upToIndex })).rejects.toThrow(
      /^corrupt: \S+\.qsnap, byte \d+: the content does not match its checksum; (?!.*or continue)/,
    );
  }
});

test("survivors of groups that only have the same name are not taken for one", async () => {
  const directory = await temporaryDirectory();
  const leave = (id: number, seed: number): Promise<string> => {
    const origin = { id: new Uint8Array(originIdBytes).fill(seed), founders: [id] };
    const context = encodeMembersDelta({ set: [], removed: [], origin });
    const data = encodeConfChange(
      newConfChange([{ kind: "add-voter", id }], "auto", context),
      confStateOf([1, 2, 3]),
    );
    const entries = [first, newEntry({ term: 1, index: 2 }, "conf-change", data)];
    const hardState = { term: 1, vote: 0, commitIndex: 2 };
    return leaveDirectory(join(directory, `${id}-${seed}`), { id, entries, hardState });
  };
  const one = await leave(1, 7);
  const into = join(directory, "new");
  const apart = [one, await leave(2, 8)];
  await expect(planRecovery({ dataDirs: apart, into })).rejects.toThrow(
    /1-7 belongs to a group that node 1 began alone, and \S+2-8 to one that node 2 began alone: they only/,
  );
  const { origin } = await inspectDataDir(one);
  expect(origin).toEqual({ id: "07".repeat(16), founders: [1] });
  const same = [one, await leave(2, 7)];
  await expect(planRecovery({ dataDirs: same, into })).rejects.toThrow("a majority of voters");
});
