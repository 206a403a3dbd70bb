import type { GroupUpdate, StateMachine } from "@quorate/runtime";
import { expect, test } from "vitest";
import { longTest } from "../../../scripts/suite/effort.ts";
import { Instances } from "../../forming/test/instances.ts";
import { NodeMetrics } from "../src/metrics/node.ts";
import { Cursors } from "../src/overview/group-view.ts";
import { GroupOverview } from "../src/overview/overview.ts";
import { presenceIn } from "./group-viewer.ts";
import { MemoryReplica } from "./memory-replica.ts";

const stateMachine: StateMachine<undefined, undefined> = {
  apply: (entries) => entries.map(() => new Uint8Array(0)),
  query: () => undefined,
  snapshots: { kind: "memory", save: () => [], restore: async () => {} },
};

/** Starts one instance for each letter, which is its zone. */
function join(world: Instances, zones: string) {
  const all = zones.split("").map(async (zone) => {
    const overview = new GroupOverview(world.clock);
    const started = world.spawn({ stateMachine, zone, companion: overview.companion() });
    const replica = await started.instance.joined;
    const view = (): GroupUpdate[] => {
      const [updates, cursors] = [new Array<GroupUpdate>(), new Cursors()];
      overview.serve(() => replica.status())((each) => updates.push(cursors.updateOf(each, true)));
      return updates;
    };
    return { ...started, replica, view };
  });
  return world.done(Promise.all(all));
}

function shows(world: Instances, updates: readonly GroupUpdate[], expected: string): Promise<void> {
  return world.until(() => updates.slice(-1).map(presenceIn).join() === expected, 100);
}

function eventsIn(updates: readonly GroupUpdate[]): string[] {
  const members = updates.flatMap((update) => update.members);
  return members.flatMap(({ events }) => events.map(({ severity, text }) => `${severity} ${text}`));
}

async function linesOf(metrics: NodeMetrics): Promise<string[]> {
  return (await metrics.text()).text.split("\n").filter((line) => line.startsWith("quorate_"));
}

longTest("a learner shows and measures the whole group, and forgets who has left", async () => {
  const world = new Instances();
  const [voter] = await join(world, "aab");
  const [learner] = await join(world, "a");
  const [other] = await join(world, "b");
  if (!voter || !learner || !other) throw new Error("five have joined");
  const [ofVoter, ofLearner] = [new NodeMetrics(), new NodeMetrics()];
  ofVoter.watch(voter.replica);
  ofLearner.watch(learner.replica);
  const updates = learner.view();
  await shows(world, updates, "1:present 2:present 3:present 4:present 5:present");
  await world.run(2500);
  expect(updates.at(-1)?.findings.map(({ code }) => code)).toEqual(["voters_not_spread"]);
  const lines = await linesOf(ofLearner);
  expect(lines).toEqual(
    expect.arrayContaining([
      'quorate_instance_phase{phase="joined"} 1',
      "quorate_instance_voter 0",
      'quorate_instance_events_total{event="joined"} 1',
      'quorate_instance_events_total{event="founded"} 0',
      'quorate_instances{role="voter",health="healthy"} 3',
      'quorate_instances{role="standby",health="healthy"} 2',
      "quorate_spare_voters 1",
      "quorate_ready_standbys 2",
      'quorate_fatal_places{kind="zone"} 1',
    ]),
  );
  expect(lines.filter((line) => line.startsWith("quorate_peer_connected"))).toEqual(
    [1, 2, 3].map((peer) => `quorate_peer_connected{peer="${peer}"} 1`),
  );

  await world.done(other.instance.close());
  await shows(world, updates, "1:present 2:present 3:present 4:present");
  expect((await linesOf(ofVoter)).filter((line) => line.includes('peer="5"'))).toEqual([]);
  expect(eventsIn(updates).filter((text) => /^warning|ode 5/.test(text))).toEqual([
    "info Node 5 joined.",
    "info Node 5 left the group.",
  ]);
});

longTest("an instance that joins anew shows and measures under its new id", async () => {
  const world = new Instances();
  const [voter] = await join(world, "abc");
  const [learner] = await join(world, "a");
  if (!voter || !learner) throw new Error("four have joined");
  const metrics = new NodeMetrics();
  metrics.watch(learner.replica);
  const updates = learner.view();
  await world.done(voter.replica.members.remove(4));
  await shows(world, updates, "1:present 2:present 3:present 5:present");
  expect(updates.at(-1)?.reporter).toBe(5);
  expect(eventsIn(updates)).toContain(
    "warning The group had removed this instance, and it continues as node 5.",
  );
  const text = (await linesOf(metrics)).join("\n");
  expect(text).toContain('quorate_info{node="5"');
  expect(text).toContain('quorate_instance_events_total{event="removed"} 1');
});

longTest("a learner that reaches no voter does not take the other learners for down", async () => {
  const world = new Instances();
  const voters = await join(world, "abc");
  const [learner] = await join(world, "aa");
  const updates = learner?.view() ?? [];
  await shows(world, updates, "1:present 2:present 3:present 4:present 5:present");
  for (const voter of voters) world.kill(voter.pid);
  const others = learner?.replica.id === 4 ? "4:present 5:unseen" : "4:unseen 5:present";
  await shows(world, updates, `1:down 2:down 3:down ${others}`);
  expect(updates.at(-1)?.members).toHaveLength(5);
});

test("a fixed member has no metrics of an instance, and no limit that it was not given", async () => {
  const metrics = new NodeMetrics();
  metrics.watch(new MemoryReplica());
  const lines = await linesOf(metrics);
  expect(
    lines.filter((line) => /instance|spare|standbys|group_seen|memory_limit/.test(line)),
  ).toEqual([]);
});
