import { join } from "node:path";
import { expect, test } from "vitest";
import { startReplica } from "../src/replica/start.ts";
import { temporaryDirectory } from "../../node/test/processes.ts";
import { freeAddresses } from "../../node/test/tcp-nodes.ts";
import { untilTestEnds } from "../../node/test/witnessed.ts";
import { openStore } from "../src/open-store.ts";

const reason = "the leases of a store need a majority of members that run the store";

test.for([{}, { discover: "local" }])("a store with %j cannot be a witness", async (more) => {
  const options = { ...more, dataDir: await temporaryDirectory(), witness: true };
  await expect(openStore(options)).rejects.toMatchObject({
    code: "invalid_options",
    message: expect.stringContaining(reason) as unknown,
  });
});

test("the leader of a store gives a witness neither entries nor a vote", async () => {
  const directory = await temporaryDirectory();
  const [one = "", two = ""] = await freeAddresses(2);
  const store = await untilTestEnds(
    openStore({ id: 1, cluster: { 1: one }, dataDir: join(directory, "1") }),
  );
  const place = { id: 2, cluster: { 2: two }, dataDir: join(directory, "2") };
  const witness = await untilTestEnds(startReplica({ ...place, join: true, witness: true }));
  await expect(store.replica.members.add({ id: 2, address: two })).rejects.toMatchObject({
    code: "invalid_change",
    message: expect.stringContaining(reason) as unknown,
  });
  expect(store.replica.members.list().confState.voters).toEqual([1]);
  expect(witness.status().last.index).toBe(0);
});
