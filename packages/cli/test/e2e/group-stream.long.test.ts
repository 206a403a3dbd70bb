import { Client } from "@quorate/client";
import { expect, onTestFinished, test } from "vitest";
import { GroupViewer } from "../../../server/test/group-viewer.ts";
import { Cluster, type ClusterNode, isAboutLoad } from "../cluster.ts";

type Three = [ClusterNode, ClusterNode, ClusterNode];

test("one node's stream follows members that are stopped, killed and started again", async () => {
  const cluster = await Cluster.start(3);
  const [one, two, three] = cluster.nodes as Three;
  await cluster.settled();
  const client = new Client({ endpoints: cluster.endpoints, timeoutMs: 30_000 });
  onTestFinished(() => client.close());
  await client.put("key", "value");
  const viewer = await GroupViewer.open(one);
  const whole = await viewer.seesMembers("1:present 2:present 3:present");
  expect(whole).toMatchObject({ reporter: 1, mayWrite: true });
  expect(whole.members.map(({ address }) => address)).toEqual(
    cluster.nodes.map(({ address }) => address),
  );
  await viewer.sees("the write in the load of all", () => {
    const all = [1, 2, 3].map((id) => viewer.newsOf(id).samples);
    return (
      all.every((samples) => samples.some((each) => each.appliedCount > 0)) &&
      all.flat().some(({ writeMs = 0, syncMs = 0 }) => writeMs > 0 && syncMs > 0)
    );
  });

  two.process.signal("SIGSTOP");
  const stopped = await viewer.seesMembers("1:present 2:down 3:present");
  expect(stopped.members[1]?.status?.id).toBe(2);
  await three.kill();
  await viewer.seesMembers("1:present 2:down 3:down");
  await viewer.sees(
    "why nobody leads",
    ({ findings }) => findings.find(({ code }) => !isAboutLoad(code))?.code === "no_majority",
  );

  two.process.signal("SIGCONT");
  three.start();
  await viewer.seesMembers("1:present 2:present 3:present");
  const texts = viewer.newsOf(1).events.map(({ text }) => text);
  expect(texts).toContainEqual(expect.stringMatching(/^Node 1 lost its connection to node 3: /));
  for (const id of [1, 2, 3]) {
    const times = viewer.newsOf(id).samples.map(({ atMs }) => atMs);
    expect(times).toEqual([...new Set(times)].sort((a, b) => a - b));
  }

  expect(await one.stop()).toEqual({ status: 0, signal: null });
  expect(await viewer.ended).toContain("this node is stopping");
});

test("a node shows the group from before it has joined until it is removed", async () => {
  const cluster = await Cluster.start(1);
  const client = new Client({ endpoints: cluster.endpoints, timeoutMs: 30_000 });
  onTestFinished(() => client.close());
  const joiner = await cluster.joiner(2);
  joiner.start(["--join"]);
  await expect.poll(() => joiner.status(), { timeout: 30_000 }).toBeDefined();
  const viewer = await GroupViewer.open(joiner);
  expect((await viewer.seesMembers("2:present")).members[0]?.role).toBe("none");

  await client.changeMembers({ kind: "add", id: 2, address: joiner.address, as: "learner" });
  await viewer.sees("its role", ({ members }) => members[1]?.role === "learner");
  await viewer.seesMembers("1:present 2:present");

  await client.changeMembers({ kind: "remove", id: 2 });
  await viewer.ended;
  const last = viewer.updates.at(-1);
  expect(last?.members.at(-1)).toMatchObject({ id: 2, role: "none", status: { state: "removed" } });
  expect(last?.findings[0]?.code).toBe("replica_removed");
});
