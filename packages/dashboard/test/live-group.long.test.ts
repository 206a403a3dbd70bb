import { expect, test } from "vitest";
import { Cluster } from "../../cli/test/cluster.ts";
import { startCommand } from "../../cli/test/command-process.ts";
import { Load } from "../../cli/test/load.ts";
import { runHere } from "../../cli/test/run-here.ts";
import { expectAccessible, openPage } from "./browser.ts";
import { overflows, press, sees, verdict } from "./live-page.ts";

test("the page follows as a node stops, the leader is killed, and its own node restarts", async () => {
  const cluster = await Cluster.start(3, ["--election-timeout-ticks", "40"]);
  await cluster.settled();
  const leader = await cluster.leader();
  const [serving, other] = cluster.nodes.filter((node) => node !== leader);
  if (serving === undefined || other === undefined) {
    throw new Error("three nodes have two followers");
  }
  const page = await openPage(serving.url, { expectedErrors: [/net::ERR_/] });
  const load = new Load([leader.url]);
  await verdict(page, new RegExp(`^Node ${leader.id} leads in term \\d+. 3 of 3 up, none lags`));
  for (const title of ["Writes per second", "Write latency", "Disk sync"]) {
    const chart = page.locator(".chart", { hasText: title });
    await chart.locator("canvas").waitFor();
    const values = chart.getByRole("listitem");
    await values.filter({ hasText: new RegExp(`n${leader.id}: [\\d.,]*[1-9]`) }).waitFor();
  }

  other.process.signal("SIGSTOP");
  await verdict(page, new RegExp(`^Node ${other.id} (lags by|is down,) [\\d,]+ entr`));
  await sees(page.locator(`.log.lagging[data-node="${other.id}"]`), /behind by \d/);
  await sees(page.locator(".findings"), new RegExp(`What to do: (Check|Start) node ${other.id}`));
  await load.stop();
  await expectAccessible(page);
  await page.setViewportSize({ width: 360, height: 640 });
  const headline = await page.locator(".verdict h2").boundingBox();
  expect(headline && headline.y + headline.height).toBeLessThan(640);
  expect(await overflows(page)).toBe(false);
  other.process.signal("SIGCONT");
  await verdict(page, /3 of 3 up, none lags/);

  await leader.kill();
  const next = await cluster.leader();
  await verdict(page, new RegExp(`^Node ${leader.id} is down.* Node ${next.id} leads.* 2 of 3 up`));
  await sees(page.locator(".events"), new RegExp(`Node ${next.id} .*lead`));

  await serving.kill();
  await sees(page.getByRole("alert"), `No news from node ${serving.id}, which serves this page`);
  await verdict(page, /^At \d\d:\d\d:\d\d: /);
  expect(await page.getByRole("button", { name: "Add a member" }).count()).toBe(0);
  await expectAccessible(page);
  serving.start();
  await verdict(page, new RegExp(`^Node ${leader.id} is down.* leads.* 2 of 3 up`));
  expect(await page.getByRole("alert").count()).toBe(0);
});

test("an operator takes a snapshot, hands over, and changes members", async () => {
  const cluster = await Cluster.start(1, ["--election-timeout-ticks", "40"]);
  const first = await cluster.leader();
  const second = await cluster.joiner(2);
  second.start(["--join"]);
  const page = await openPage(first.url, { expectedErrors: [/status of 4(12|22)/] });
  const dialog = page.getByRole("dialog");
  const finish = async (action: string, result: string | RegExp): Promise<void> => {
    await press(dialog, action);
    await sees(dialog, result);
    await press(dialog, "Close");
  };

  await press(page, "Take a snapshot…");
  await finish("Take it", /Node 1 has a snapshot up to entry \d/);
  await sees(page.locator(".members"), /^at \d/);

  await press(page, "Remove node 1…");
  await sees(dialog.getByRole("alert"), "invalid_change");
  await page.keyboard.press("Escape");

  await press(page, "Add a member…");
  await dialog.getByLabel("Id").fill("2");
  await dialog.getByLabel("Address").fill("  ");
  expect(await dialog.locator("input:invalid").count()).toBe(1);
  await dialog.getByLabel("Address").fill(second.address);
  await press(dialog, "Show the steps");
  await sees(dialog, "Node 2 becomes a voter");
  await sees(dialog, "warning");
  await expectAccessible(page);
  // Another wish needs another dry run.
  await dialog.getByLabel("Role").selectOption("learner");
  await press(dialog, "Show the steps");
  await sees(dialog, "Voters then: 1.");
  expect((await first.status())?.confState).toMatchObject({ voters: [1], learners: [] });
  await finish("Add node 2", "Node 2 was added");

  await press(page, "Promote node 2…");
  await sees(dialog, "Voters then: 1, 2.");
  const meanwhile = await fetch(`${first.url}/v1/members`, {
    method: "POST",
    headers: { "content-type": "application/json" },
    body: JSON.stringify({
      kind: "add",
      id: 3,
      address: (await cluster.joiner(3)).address,
      as: "learner",
    }),
  });
  expect(meanwhile.status).toBe(200);
  await press(dialog, "Promote node 2");
  await sees(dialog.getByRole("alert"), "configuration_changed");
  await press(dialog, "Show the steps");
  await finish("Promote node 2", "Node 2 was promoted");

  await press(page, "Hand leadership over…");
  await dialog.getByLabel("New leader").selectOption("2");
  await finish("Hand over", "Node 2 leads now");
  await verdict(page, /Node 2 leads/);

  await press(page, "Remove node 3…");
  await sees(dialog, "Node 3 is removed");
  await finish("Remove node 3", "Node 3 was removed");
  await cluster.voters([1, 2]);
  await verdict(page, /2 of 2 up/);

  await second.kill();
  await press(page, "Take a snapshot…");
  await press(dialog, "Take it");
  await press(dialog, "Stop waiting");
  await sees(dialog.getByRole("alert"), "The outcome is unknown");
});

test("the dialog says why a new member is not added, and what is pending when it stops waiting", async () => {
  const [own] = (await Cluster.start(1, [])).nodes;
  const [foreign] = (await Cluster.start(1, ["--cluster-id", "other"])).nodes;
  if (!own || !foreign) throw new Error("each cluster has a node");
  await own.process.printed(/node 1 leads/);
  const page = await openPage(own.url);
  const dialog = page.getByRole("dialog");
  await press(page, "Add a member…");
  await dialog.getByLabel("Id").fill("2");
  await dialog.getByLabel("Address").fill(foreign.address);
  await press(dialog, "Show the steps");
  await press(dialog, "Add node 2");
  await sees(dialog, /belongs to cluster "other"/);
  await press(dialog, "Stop waiting");
  await sees(dialog.getByRole("alert"), "still pending");
});

test("the page and quorate status mark a witness, and say that a store takes none", async () => {
  const { nodes } = await Cluster.prepare(3, []);
  const [first, second, third] = nodes;
  if (!first || !second || !third) throw new Error("there are three nodes");
  const list = nodes.map(({ id, address }) => `${id}=${address}`).join(",");
  startCommand(["witness", "--id", "3", "--cluster", list, "--data-dir", third.dataDir]);
  first.start();
  second.start();
  await first.process.printed(/node \d leads/);
  const page = await openPage(first.url);
  await sees(page.locator(".members"), "voter (witness)");
  await sees(page.locator(".members"), "Node 3 is a witness, which gives no report.");
  await sees(page.locator(".node .role"), /^witness$/);
  await sees(page.locator(".findings"), /gives no entries to node 3: node 3 is a witness, but/);
  await press(page, "Hand leadership over…");
  await page.getByRole("dialog").waitFor();
  expect(await page.locator("option", { hasText: "Node 3" }).count()).toBe(0);

  const status = startCommand(["status", "--endpoints", `${first.url},${second.url}`]);
  await status.exited;
  expect(status.stdout).toMatch(/since index \d+; node 3 is a witness\n/);
});

test("beside a dead voter, both dry runs of a removal warn, and the dialog says why it waits", async () => {
  const cluster = await Cluster.start(3, ["--election-timeout-ticks", "40"]);
  await cluster.settled();
  const leader = await cluster.leader();
  const [dead, live] = cluster.nodes.filter((node) => node !== leader);
  if (dead === undefined || live === undefined) throw new Error("three nodes have two followers");
  const page = await openPage(leader.url);
  await dead.kill();
  await verdict(page, new RegExp(`^Node ${dead.id} is down`));
  const warning = `cannot reach node ${dead.id}, so these voters have no majority, and the change would wait`;
  const command = ["member", "remove", String(live.id), "--dry-run", "--endpoints", leader.url];
  expect((await runHere(command)).stdout).toContain(warning);

  const dialog = page.getByRole("dialog");
  await press(page, `Remove node ${live.id}…`);
  await sees(dialog, warning);
  await press(dialog, `Remove node ${live.id}`);
  await sees(dialog, /has been changing the members \(remove\) .* is waiting: /);
  await expectAccessible(page);
  dead.start();
  await sees(dialog, `Node ${live.id} was removed`);
});
