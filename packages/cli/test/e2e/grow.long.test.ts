import { expect, test } from "vitest";
import { Cluster } from "../cluster.ts";
import { Load } from "../load.ts";
import { runHere } from "../run-here.ts";

const founders = [1, 2, 3];
const joining = [4, 5];
/** A follower goes, and then the leader. */
const leaving = [1, 2];

test("a group grows and shrinks to other members under load, and loses nothing", async () => {
  const cluster = await Cluster.led(founders.length);
  const seeds = cluster.endpoints.join(",");
  const joiners = [];
  for (const id of joining) joiners.push(await cluster.joiner(id));
  const load = new Load(cluster.endpoints);
  await load.progress(10);

  for (const node of joiners) node.start(["--join", seeds]);
  await cluster.voters([...founders, ...joining]);
  for (const node of joiners) await load.readsAt(node.url, 5);
  await load.progress(10);

  for (const node of cluster.nodes.slice(0, leaving.length)) {
    const removed = await runHere([
      ...["member", "remove", String(node.id)],
      ...["--endpoints", cluster.endpoints.join(",")],
    ]);
    expect([removed.exit.status, removed.stderr]).toEqual([0, ""]);
    expect(await node.process.exited).toEqual({ status: 5, signal: null });
    expect(node.hasLogged("this node was removed from its group for good")).toBe(true);
    await load.progress(10);
  }
  await cluster.voters([...founders, ...joining].slice(leaving.length));

  // A removed node that is started again learns that it was, and ends as before.
  const [first] = cluster.nodes;
  first?.start();
  expect(await first?.process.exited).toEqual({ status: 5, signal: null });

  await load.stop();
  await cluster.settled();
  expect(await load.check(cluster.endpoints.slice(leaving.length))).toEqual([]);
});
