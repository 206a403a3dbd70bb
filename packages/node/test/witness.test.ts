import { readdir } from "node:fs/promises";
import { join } from "node:path";
import { explain } from "@quorate/runtime";
import { expect, test, vi } from "vitest";
import { longTest } from "../../../scripts/suite/effort.ts";
import { startMember } from "../src/replica/start.ts";
import { startBareHost } from "../src/host/open.ts";
import { backUpReplica } from "../src/recovery/back-up-replica.ts";
import { recoverReplica } from "../src/recovery/recover-replica.ts";
import { restoreSnapshot } from "../src/recovery/restore-snapshot.ts";
import { startJoined } from "./joined.ts";
import { temporaryDirectory } from "./processes.ts";
import { freeAddresses } from "./tcp-nodes.ts";
import { startWitnessed, tally, untilTestEnds } from "./witnessed.ts";

async function visibleIn(directory: string): Promise<string[]> {
  return (await readdir(directory)).filter((name) => !name.startsWith("."));
}

function refusal(code: string, words: string): object {
  return { code, message: expect.stringContaining(words) as unknown };
}

test("a witness that waits to be added says how, and its option is known", async () => {
  using warn = vi.spyOn(console, "error").mockImplementation(() => {});
  const [address = ""] = await freeAddresses(1);
  const place = { id: 4, cluster: { 4: address }, dataDir: await temporaryDirectory() };
  const witness = await untilTestEnds(startMember({ ...place, join: true, witness: true }));
  expect(witness.status().isWitness).toBe(true);
  expect(explain(witness.status())).toContainEqual(
    expect.objectContaining({
      code: "not_a_member",
      remedy: expect.stringContaining("members.add") as unknown,
    }),
  );
  expect(warn).not.toHaveBeenCalled();
});

test("an option witness that is no boolean is refused", async () => {
  const [address = ""] = await freeAddresses(1);
  const place = { id: 1, cluster: { 1: address }, dataDir: await temporaryDirectory() };
  const wrong: object = { witness: "true" };
  await expect(startMember({ ...place, ...wrong, stateMachine: tally })).rejects.toThrow(
    /^invalid_options: witness/,
  );
});

test("a witness takes no state machine, no discovery and no host", async () => {
  const [one = "", two = ""] = await freeAddresses(2);
  const dataDir = await temporaryDirectory();
  const place = { id: 1, cluster: { 1: one, 2: two }, dataDir };
  // The compiler objects to these options only if they are written out.
  const asWitness: object = { witness: true };
  const withMachine = startMember({ ...place, ...asWitness, stateMachine: tally });
  await expect(withMachine).rejects.toMatchObject(
    refusal("invalid_options", "leave out stateMachine"),
  );
  const discovering = startJoined({
    ...asWitness,
    dataDir,
    discover: "local",
    stateMachine: tally,
  });
  await expect(discovering).rejects.toMatchObject(refusal("invalid_options", "as an arbiter"));
  const host = startBareHost({ ...place, ...asWitness });
  await expect(host).rejects.toMatchObject(refusal("invalid_options", "hosts place the copies"));
});

test("nothing takes the directory of a witness for the state of its group", async () => {
  const { directory, placeOf, first, second, witness } = await startWitnessed();
  const backup = backUpReplica(witness, join(directory, "backup"));
  await expect(backup).rejects.toMatchObject(refusal("invalid_argument", "a witness has no state"));
  await Promise.all([first.close(), second.close(), witness.close()]);
  const { dataDir, cluster } = placeOf(3);
  const into = join(directory, "new");
  const files = await visibleIn(dataDir);

  for (const dataDirs of [[dataDir], [placeOf(1).dataDir, dataDir]]) {
    await expect(recoverReplica({ dataDirs, into, force: true })).rejects.toMatchObject(
      refusal("invalid_options", "is the directory of a witness"),
    );
  }
  await expect(
    restoreSnapshot({ snapshot: dataDir, dataDir: into, id: 3, cluster }),
  ).rejects.toMatchObject(refusal("snapshot_failed", "it is a witness's"));
  const discover = cluster.get(3) ?? "";
  for (const start of [
    () => startMember({ ...placeOf(3), stateMachine: tally }),
    () => startJoined({ dataDir, discover, insecure: true, stateMachine: tally }),
  ]) {
    await expect(start()).rejects.toMatchObject(refusal("wrong_identity", "is that of a witness"));
  }
  expect(await visibleIn(dataDir)).toEqual(files);
  expect(await readdir(directory)).toEqual(["1", "2", "3"]);
});

longTest.for(["recovered", "restored"])(
  "a group that is %s from a member has no witness, even under the witness's id",
  async (how) => {
    const { directory, placeOf, first, second, witness } = await startWitnessed();
    await tally.on(first).sum();
    await first.snapshot();
    await Promise.all([first.close(), second.close(), witness.close()]);
    const [from, dataDir] = [placeOf(1).dataDir, join(directory, "new")];
    const place = { id: 3, cluster: { 3: placeOf(3).cluster.get(3) ?? "" }, dataDir };
    const { clusterId } = await (how === "recovered"
      ? recoverReplica({ dataDirs: [from], into: dataDir, id: 3 })
      : restoreSnapshot({ ...place, snapshot: from }));
    const replica = await untilTestEnds(
      startMember({ ...place, clusterId, stateMachine: tally, callTimeoutMs: 60_000 }),
    );
    expect(await tally.on(replica).add(1)).toBe(2);
    expect(replica.members.list().members.map(({ id, isWitness }) => [id, isWitness])).toEqual([
      [3, undefined],
    ]);
  },
);
