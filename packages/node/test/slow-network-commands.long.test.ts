import { at } from "@quorate/core";
import { expect, test, type TestContext } from "vitest";
import { Machines } from "../../../scripts/machines/machines.ts";
import { admitGroup } from "../../../scripts/processes/admit-group.ts";
import { testProcesses } from "../../../scripts/processes/of-test.ts";

const script = new URL("slow-network-child.mjs", import.meta.url);
/** Such a command takes more than six election timeouts on such a link, which is longer than a read waits. */
const bytes = 4_000_000;
const narrow = { roundTripMs: 20, megabitsPerSecond: 5 };
const waitMsMax = 120_000;

interface Report {
  readonly leader: number;
  readonly term: number;
  readonly total: number;
  readonly leaderChangeCount: number;
}

async function startGroup(context: TestContext) {
  await admitGroup(context);
  const processes = testProcesses(context);
  const machines = await Machines.create(processes, 3);
  const { ids } = machines;
  const cluster = Object.fromEntries(ids.map((id) => [id, `${machines.addressOf(id)}:7001`]));
  const children = ids.map((id) => {
    const options = JSON.stringify({ id, cluster, insecure: true, dataDir: processes.directory() });
    return machines.node(id, [script, options], { ipc: true });
  });
  await Promise.all(children.map((child) => child.nextMessage()));
  const ask = (id: number, call: string): Promise<Report> => {
    at(children, id - 1).send({ call, bytes });
    return at(children, id - 1).nextMessage(undefined, waitMsMax);
  };
  const askAll = () => Promise.all(ids.map((id) => ask(id, "catchUp")));
  const before = await askAll();
  const { leader } = at(before, 0);
  const [follower = 0, other = 0] = ids.filter((id) => id !== leader);
  const expectUndisturbed = async (total: number): Promise<void> => {
    expect(await askAll()).toEqual(before.map((report) => ({ ...report, total })));
  };
  return { machines, ask, expectUndisturbed, leader, follower, other };
}

test.concurrent.for(["leader", "follower"] as const)(
  "on narrow links, a large command at a %s costs no election and no read",
  async (role, context) => {
    const group = await startGroup(context);
    group.machines.setAllLinks(narrow);
    await Promise.all([group.ask(group[role], "write"), group.ask(group.other, "readUntil")]);
    await group.expectUndisturbed(bytes);
  },
);

test.concurrent("the group runs ahead of a follower on a narrow link, which keeps its leader", async (context) => {
  const { machines, ask, expectUndisturbed, leader, follower } = await startGroup(context);
  machines.setLinksOf(follower, narrow);
  for (let count = 0; count < 2; count++) await ask(leader, "write");
  expect((await ask(follower, "look")).total).toBe(0);
  await expectUndisturbed(2 * bytes);
});
