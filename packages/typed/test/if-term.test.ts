// The option `ifTerm`, for every way to make a command.
import {
  type Applied,
  type CallOptions,
  exactlyOnce,
  openSession,
  proposeWithKey,
  type TermOption,
} from "@quorate/runtime";
import { describe, expect, test } from "vitest";
import { type Cluster, type ClusterOptions, Watched } from "../../runtime/test/cluster.ts";
import { Journal } from "../../runtime/test/journal.ts";
import { isDeposed, newCluster } from "../../runtime/test/led.ts";
import { LosesAnswers } from "../../runtime/test/sessions.ts";
import type { ReplicatedReplica } from "../src/machine/caller.ts";
import { replicatedOn } from "../src/machine/replicated.ts";

type Options = CallOptions & TermOption;
type Call = (text: string, options?: Options) => Promise<unknown>;

/** Three replicas, which node 1 leads in `term`. */
interface Scene {
  readonly cluster: Cluster;
  readonly term: number;
  /** Returns the function that makes commands at a node. It has made none yet. */
  readonly callerAt: (id: number) => Promise<Call>;
  /** The commands that have taken effect, according to node 2. */
  readonly applied: () => Promise<unknown>;
}

const ways = ["plain", "session", "proposeOnce", "typed", "typed with a key"] as const;

async function sceneOf(way: (typeof ways)[number]): Promise<Scene> {
  const cluster = newCluster(3);
  const { clock } = cluster;
  const platform = { clock, isDevelopment: false, findImpurity: () => undefined, warn() {} };
  const list = replicatedOn(platform, {
    initial: () => ({ items: [] as string[] }),
    commands: { add: (state, item: string) => state.items.push(item) },
    queries: { items: (state) => state.items },
  });
  const isTyped = way.startsWith("typed");
  for (const id of cluster.voters) {
    const stateMachine = isTyped ? list.newStateMachine() : exactlyOnce(new Journal());
    await cluster.start(id, undefined, { stateMachine, leadsFirst: id === 1 } as ClusterOptions);
  }
  await cluster.untilLed();
  await cluster.run(1500, 50);
  expect(cluster.leader.id).toBe(1);
  const typedAt = (id: number) => cluster.node(id).replica as unknown as ReplicatedReplica;
  const callerAt = async (id: number): Promise<Call> => {
    const { replica } = cluster.node(id);
    if (way === "plain") return (text, options) => replica.propose(text, options);
    if (way === "session") return (await cluster.done(openSession(replica, { clock }))).propose;
    if (!isTyped) return (text, options) => proposeWithKey({ replica, clock }, text, text, options);
    return (text, options) => {
      const idempotencyKey = way === "typed" ? undefined : text;
      return list.on(typedAt(id), { idempotencyKey, ...options }).add(text);
    };
  };
  const applied = async (): Promise<unknown> => {
    await cluster.run(1000, 50);
    return isTyped ? cluster.done(list.on(typedAt(2)).items()) : cluster.read(cluster.node(2));
  };
  return { cluster, term: cluster.leader.raft.term, callerAt, applied };
}

/** Returns a scene in which node 1 has made the command "first", so that it needs no further session. */
async function begun(way: (typeof ways)[number]) {
  const scene = await sceneOf(way);
  const call = await scene.callerAt(1);
  await scene.cluster.done(call("first", { ifTerm: scene.term }));
  const late = (): Watched<unknown> =>
    new Watched(call("late", { ifTerm: scene.term, timeoutMs: 60_000 }));
  return { ...scene, call, late };
}

describe.for(ways)("a command with ifTerm: %s", (way) => {
  test("fails at once at a follower, in another term, and if the term is no number", async () => {
    const { cluster, term, call, callerAt, applied } = await begun(way);
    const atFollower = await callerAt(2);
    const lastIndex = cluster.leader.replica.status().last.index;
    const refused = [
      new Watched(atFollower("a", { ifTerm: term })),
      ...[0, term + 1].map((ifTerm) => new Watched(call("b", { ifTerm }))),
    ];
    const invalid = [String(term), term + 0.5, -1, NaN, null, undefined].map(
      (ifTerm) => new Watched(call("c", { ifTerm: ifTerm as number })),
    );
    await cluster.settle();
    for (const { error } of refused) {
      expect(error).toMatchObject({ code: "not_leader", outcome: "not-applied", leader: 1 });
    }
    expect(new Set(invalid.map(({ code }) => code))).toEqual(new Set(["invalid_argument"]));
    expect(cluster.leader.replica.status().last.index).toBe(lastIndex);
    expect(await applied()).toEqual(["first"]);
  });

  test("that waits for a transfer is not forwarded, and holds up no other command", async () => {
    const { cluster, call, late, applied } = await begun(way);
    cluster.links.holds = ({ to }) => to === 2;
    void cluster.leader.replica.transferLeadership(2);
    await cluster.run(50);
    const [waiting, other] = [late(), new Watched(call("other"))];
    await cluster.run(50);
    expect(waiting.code).toBe("pending");
    cluster.links.holds = undefined;
    await cluster.untilSettled([waiting, other], 1000);
    expect([waiting.code, other.code]).toEqual(["not_leader", "resolved"]);
    expect(await applied()).toEqual(["first", "other"]);
  });

  test("that waits fails as soon as its leader steps down, though no other is elected", async () => {
    const { cluster, late } = await begun(way);
    const { replica, components } = cluster.leader;
    cluster.links.silence(1);
    void new Watched(replica.transferLeadership(2));
    await cluster.run(50);
    const waiting = late();
    await cluster.run(50);
    expect(waiting.code).toBe("pending");
    components.leadership.own.resign(undefined);
    await cluster.settle();
    expect(waiting.code).toBe("not_leader");
  });

  test("outlasts a transfer that fails", async () => {
    const { cluster, late, applied } = await begun(way);
    cluster.links.loses = ({ kind }) => kind === "timeout-now";
    const transfer = new Watched(cluster.leader.replica.transferLeadership(2, { timeoutMs: 500 }));
    await cluster.run(50);
    const waiting = late();
    await cluster.run(50);
    expect(waiting.code).toBe("pending");
    await cluster.untilSettled([waiting, transfer]);
    expect([waiting.code, transfer.ending.kind]).toEqual(["resolved", "rejected"]);
    expect(await applied()).toEqual(["first", "late"]);
  });

  test("that a deposed leader has appended is not repeated at its successor", async () => {
    const { cluster, late, applied } = await begun(way);
    const old = cluster.leader;
    cluster.links.silence(1);
    const lost = late();
    await cluster.until(() => isDeposed(cluster, old), 50);
    // The old leader learns of the new term, but not what has become of its entry.
    cluster.links.loses = ({ kind, to }) => to === 1 && kind === "append-entries";
    await cluster.run(1000, 50);
    cluster.links.loses = undefined;
    await cluster.untilSettled([lost], 5000);
    // A session gives up on its entry after half a second. The other calls wait until it has been replaced.
    const isOfSession = way === "session" || way === "typed";
    const replaced = way === "plain" ? "superseded" : "not_leader";
    expect(lost.code).toBe(isOfSession ? "leadership_lost" : replaced);
    expect(await applied()).toEqual(["first"]);
  });
});

test.for(["session", "proposeOnce"] as const)(
  "a command with ifTerm whose answer is lost with the leadership has an unknown outcome: %s",
  async (way) => {
    const { cluster, term, applied } = await sceneOf(way);
    const { clock, leader } = cluster;
    const replica = new LosesAnswers(leader.replica);
    const { propose } = await cluster.done(openSession(replica, { clock }));
    const once: Call = (text, options) => proposeWithKey({ replica, clock }, text, text, options);
    const call = way === "session" ? propose : once;
    await cluster.done(call("first"));
    replica.lossCount = 1;
    replica.onLost = () => leader.replica.transferLeadership(2);
    replica.attemptCount = 0;
    const lost = new Watched(call("late", { ifTerm: term }));
    await cluster.untilSettled([lost], 1000);
    expect(lost.error).toMatchObject({ code: "leadership_lost", outcome: "unknown" });
    expect([replica.attemptCount, await applied()]).toEqual([2, ["first", "late"]]);
  },
);

test("a command with ifTerm that the leader holds back fails as soon as that leader steps down", async () => {
  const cluster = newCluster(3);
  await cluster.found();
  const { replica, raft, components } = cluster.leader;
  cluster.links.silence(1);
  const options = { ifTerm: raft.term, timeoutMs: 60_000 };
  const calls: Watched<Applied>[] = [];
  while (components.calls.admission.heldCount === 0) {
    calls.push(new Watched(replica.propose(new Uint8Array(500_000), options)));
    await cluster.run(10);
  }
  await cluster.until(() => raft.role !== "leader");
  expect(calls.at(-1)?.code).toBe("not_leader");
});

test.for(["proposeOnce", "typed", "typed with a key"] as const)(
  "ifTerm does not apply to opening the session that a command shares with others: %s",
  async (way) => {
    const { cluster, term, callerAt, applied } = await sceneOf(way);
    const call = await callerAt(1);
    cluster.links.holds = ({ to }) => to === 2;
    void cluster.leader.replica.transferLeadership(2);
    await cluster.run(50);
    const calls = [new Watched(call("late", { ifTerm: term })), new Watched(call("other"))];
    await cluster.run(50);
    cluster.links.holds = undefined;
    await cluster.untilSettled(calls, 1000);
    expect(calls.map(({ code }) => code)).toEqual(["not_leader", "resolved"]);
    expect(await applied()).toEqual(["other"]);
  },
);
