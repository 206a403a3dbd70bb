import type { GroupUpdate } from "@quorate/runtime";
import { createDashboard } from "@quorate/server";
import { expect, test } from "vitest";
import { until } from "../../node/test/until.ts";
import { type Ask, askerOf, byCookie, firstUpdate } from "./mounts.ts";
import { addOwn, type OwnReplica, patiently, startOwn } from "./own-replicas.ts";

function mounted({ replica }: OwnReplica): Ask {
  return askerOf("http://localhost/admin", createDashboard(replica, { access: byCookie }));
}

async function updateAt(ask: Ask): Promise<GroupUpdate> {
  return (await firstUpdate(await ask("/v1/group", "read"))) as unknown as GroupUpdate;
}

test("the dashboard of a replica shows all members and their load, and has no keys", async () => {
  const first = await startOwn();
  const second = await addOwn(first, 2);
  const ask = mounted(second);
  await until("both members report writes", async () => {
    await first.replica.propose("a", patiently);
    const { members } = await updateAt(ask);
    return (
      members.filter(({ samples }) => samples.some((one) => one.appliedCount > 0)).length === 2
    );
  });
  expect(await updateAt(ask)).toMatchObject({ hasStore: false, reporter: 2 });
  expect((await ask("/readyz")).status).toBe(200);
  expect((await ask("/v1/kv", "change")).status).toBe(501);
  expect((await ask("/v1/transaction", "change", {})).status).toBe(501);
  expect((await ask("/v1/leader", "read", { to: 2 })).status).toBe(403);
  expect(await (await ask("/v1/leader", "change", { to: 2 })).json()).toEqual({ leader: 2 });
  expect(second.machine.queryCount).toBe(0);
  await second.replica.close();
  expect((await ask("/readyz")).status).toBe(503);
});

test("a program's own companion gets no question of the dashboard, and its observer all measurements", async () => {
  let [askedCount, appliedCount] = [0, 0];
  const companion = { start() {}, stop() {}, answer: async () => Uint8Array.of(++askedCount) };
  const own = await startOwn({ companion, observer: { onApplied: () => void appliedCount++ } });
  await own.replica.propose("a", patiently);
  const ask = mounted(own);
  expect(await (await ask("/v1/group", "read")).text()).toContain("with the option companion");
  expect((await ask("/readyz")).status).toBe(200);
  expect({ askedCount, appliedCount }).toEqual({ askedCount: 0, appliedCount: 1 });
});
