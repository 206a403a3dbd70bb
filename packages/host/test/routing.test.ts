import { type NodeId, RaftError } from "@quorate/core";
import {
  exactlyOnce,
  openSession,
  proposeWithKey,
  type ReplicaEvent,
  type StateMachine,
} from "@quorate/runtime";
import { replicatedOn, type ReplicatedQuery } from "@quorate/typed";
import { describe, expect, test } from "vitest";
import { endOf } from "../../typed/test/group.ts";
import { nodeIdOf } from "../src/api/ids.ts";
import { RoutedGroup } from "./routed-group.ts";

/** Counts commands. The command 9 stops the copy on host 3; a query may ask for trouble. */
function counter(host: NodeId): StateMachine<unknown, unknown> {
  let count = 0;
  return {
    apply: (entries) =>
      entries.map(({ data }) => {
        if (host === 3 && data[0] === 9) throw new Error("a bug");
        return Uint8Array.of(++count, ...data.subarray(0, 100));
      }),
    query(query) {
      if (query === "throw") throw Object.assign(new RangeError("too far"), { by: 3, f() {} });
      return query === "function" ? () => {} : { count, host };
    },
  };
}

const begin = () => new RoutedGroup(counter).begin();

test("a handle uses the copy here, and otherwise learns who leads and asks that host", async () => {
  const group = await begin();
  await group.done(group.handle(2).propose("a"));
  expect(group.asked).toEqual([]);

  const handle = group.handle(4);
  const events: ReplicaEvent[] = [];
  handle.subscribe((event) => events.push(event));
  const command = Uint8Array.of(5);
  const proposed = handle.propose(command);
  command[0] = 6;
  const { index, result } = await group.done(proposed);
  expect([...result]).toEqual([2, 5]);
  const read = await group.done(handle.read("count", { consistency: "local", atLeast: index }));
  expect(read).toEqual({ index, answer: { count: 2, host: 1 } });
  expect(events).toMatchObject([{ kind: "leader-changed", leader: 1 }]);
  expect(handle.status()).toMatchObject({ id: 4, leader: 1, voters: [1, 2, 3], appliedIndex: 0 });

  const ahead = handle.read("count", { consistency: "local", atLeast: index + 1, timeoutMs: 200 });
  expect(await group.done(endOf(ahead))).toMatch(/^not-applied, unavailable/);
  expect(await group.done(handle.transferLeadership(3))).toBe(3);
  await expect(handle.members.remove(1)).rejects.toThrow(
    "use add, drain or remove of host.members",
  );
});

test("a command that is aborted just as its answer comes is never called not applied", async () => {
  const group = await begin();
  const handle = group.handle(4);
  const ends = new Set<string>();
  for (let stepCount = 0; stepCount < 12; stepCount++) {
    const controller = new AbortController();
    group.onAnswered = async () => {
      for (let step = 0; step < stepCount; step++) await Promise.resolve();
      controller.abort();
    };
    const end = await group.done(endOf(handle.propose("a", { signal: controller.signal })));
    ends.add(end.replace(/,.*/, ""));
  }
  expect([...ends]).toEqual(["unknown", "done"]);
});

test("a command whose answer is lost is not sent again, but a read is", async () => {
  const group = await begin();
  const handle = group.handle(4);
  group.fate = "lost";
  expect(await group.done(endOf(handle.propose("a")))).toMatch(/^unknown, leadership_lost/);
  expect(group.asked).toHaveLength(1);
  group.fate = "lost";
  expect((await group.done(handle.read("count"))).answer).toMatchObject({ count: 1 });
  expect(group.asked).toHaveLength(3);
});

test("a timeout casts doubt on the leader only if it has answered nothing else meanwhile", async () => {
  const group = await begin();
  const handle = group.handle(4);
  await group.done(handle.propose("a"));
  const leaders = [];
  for (const answersAnother of [true, false]) {
    group.fate = "late";
    const late = endOf(handle.propose("b"));
    if (answersAnother) await group.done(handle.propose("c"));
    await group.run(6000);
    expect(await late).toMatch(/^unknown, deadline_exceeded/);
    leaders.push(handle.status().leader);
  }
  expect(leaders).toEqual([1, 0]);
});

test("a read goes on to the next host when one falls silent, and a late answer counts", async () => {
  const group = await begin();
  const handle = group.handle(4);
  const msOf = async (read: Promise<unknown>): Promise<number> => {
    const startMs = group.clock.now();
    await group.done(read);
    return group.clock.now() - startMs;
  };
  await group.done(handle.read("count"));
  group.fate = "silent";
  expect(await msOf(handle.read("count"))).toBeLessThan(3000);

  group.fate = "silent";
  const unheard = handle.read("count");
  group.down.add(1);
  expect(await msOf(unheard)).toBeLessThan(500);

  // Only the first host that is asked stays within reach, and it answers after most of the time.
  group.down.delete(1);
  group.down.add(2).add(3);
  const { index } = await group.done(group.copy(1).propose("a"));
  const slow = handle.read("count", { consistency: "local", atLeast: index + 1 });
  await group.run(4000);
  await group.done(group.copy(1).propose("b"));
  expect((await group.done(slow)).answer).toEqual({ count: 2, host: 1 });
});

test("a session repeats a command that another host has lost, though no leader is known here", async () => {
  const group = await new RoutedGroup((host) => exactlyOnce(counter(host))).begin();
  const handle = group.handle(4);
  const session = await group.done(openSession(handle, { clock: group.clock }));
  handle.forgetLeader();
  group.fate = "silent";
  expect(await group.done(endOf(session.propose("a")))).toBe("done");
  expect((await group.done(handle.read("count"))).answer).toMatchObject({ count: 1 });
});

test("a command with an idempotency key applies once, at hosts with and without a copy", async () => {
  const group = await new RoutedGroup((host) => exactlyOnce(counter(host))).begin();
  const [withCopy, withoutCopy] = [group.handle(2), group.handle(4)];
  const order = (replica: typeof withCopy, key: string, command = "a") =>
    group.done(proposeWithKey({ replica, clock: group.clock }, key, command));
  const first = await order(withoutCopy, "first");
  expect(await order(withCopy, "first")).toEqual({ ...first, isReplay: true });

  group.fate = "lost";
  const second = await order(withoutCopy, "second");
  expect(second.isReplay).toBe(true);
  await group.move(1, 4);
  expect(await order(withoutCopy, "second")).toEqual(second);
  await expect(order(withCopy, "second", "b")).rejects.toThrow("idempotency_conflict");
  expect((await group.done(withCopy.read("count"))).answer).toMatchObject({ count: 2 });
});

test("a deadline, a signal and closing say whether a host may have the command", async () => {
  const group = await begin();
  const ends = async (before: () => void): Promise<string[]> => {
    const [handle, controller] = [group.handle(4), new AbortController()];
    const calls = [{ timeoutMs: 100 }, { signal: controller.signal }, {}].map((options) => {
      before();
      return endOf(handle.propose("a", options));
    });
    await group.run(200);
    controller.abort();
    await handle.close();
    return (await Promise.all(calls)).map((end) => end.split(":")[0] ?? "");
  };
  expect(await ends(() => (group.fate = "silent"))).toEqual([
    "unknown, deadline_exceeded",
    "unknown, aborted",
    "unknown, stopped",
  ]);
  expect(await ends(() => group.down.add(1).add(2).add(3))).toEqual([
    "not-applied, unavailable",
    "not-applied, aborted",
    "not-applied, closed",
  ]);
  group.down.clear();
  await group.run(1000);
  expect((await group.done(group.handle(4).read("count"))).answer).toMatchObject({ count: 3 });
});

test("without a leader a call waits, and its error tells what each host said", async () => {
  const group = await begin();
  await group.done(Promise.all([1, 2].map((host) => group.copy(host).close())));
  group.down.add(1).add(2);
  await group.run(2000);
  expect(await group.done(endOf(group.handle(4).propose("a", { timeoutMs: 300 })))).toBe(
    "not-applied, unavailable: no copy of the group carts/3 took the call in time " +
      "(host 1: not reachable; host 2: not reachable; host 3: it knows no leader)",
  );
});

test("calls that wait for another host have the limits of the group", async () => {
  const group = await begin();
  group.down.add(1).add(2).add(3);
  const limits = { proposalCountMax: 2, proposalBytesMax: 5, readCountMax: 1 };
  const handle = group.handle(4, { ...limits, raft: { commandBytesMax: 4 } });
  const calls = [
    ...["large", "four", "to", "1", ""].map((command) => handle.propose(command)),
    ...[1, 2].map(() => handle.read("count")),
  ].map((call) => endOf(call).then((end) => end.replace(/^.*, (\w+):.*/, "$1")));
  group.down.clear();
  const ends = await group.done(Promise.all(calls));
  expect(ends).toEqual(["too_large", "done", "busy", "done", "busy", "done", "busy"]);
});

test("what a query throws crosses to the caller, and what cannot cross is named", async () => {
  const group = await begin();
  const read = (query: unknown) => group.done(group.handle(4).read(query));
  const thrown = await read("throw").catch((error: unknown) => error);
  expect(thrown).toBeInstanceOf(RangeError);
  expect(thrown).toMatchObject({ message: "too far", by: 3 });
  await expect(read(() => {})).rejects.toThrow("invalid_argument: a query must be plain data");
  await expect(read("function")).rejects.toThrow("the answer to a query must be plain data");
});

test("a handle outlasts the failure of its copy, and ends with its group", async () => {
  const group = await begin();
  const handle = group.handle(3);
  const events: string[] = [];
  await group.done(handle.transferLeadership(3));
  handle.subscribe((event) => events.push("role" in event ? event.role : event.kind));
  await group.done(endOf(handle.propose(Uint8Array.of(9))));
  expect(group.copy(3).status().state).toBe("failed");
  expect(events).toEqual(["follower", "leader-changed"]);
  expect((await group.done(handle.read("count"))).answer).toMatchObject({ count: 1 });

  await group.drop(1, 2, 3);
  expect(events.at(-1)).toBe("removed");
  expect(handle.status().state).toBe("removed");
  await expect(handle.propose("a")).rejects.toThrow("removed: the group carts/3 was removed");
});

test("a copy that joins is not used before it votes, and a session outlasts two moves", async () => {
  const group = await new RoutedGroup((host) => exactlyOnce(counter(host))).begin();
  const handle = group.handle(1);
  const session = await group.done(openSession(handle, { clock: group.clock }));
  const seen = async () => {
    await group.done(session.propose("a"));
    return (await group.done(handle.read("count", { consistency: "local" }))).answer;
  };
  await group.move(1, 4);
  group.fate = "lost";
  expect(await seen()).toMatchObject({ count: 1 });
  await group.open(nodeIdOf(1, 1));
  expect(await seen()).toMatchObject({ count: 2 });
  await group.drop(1);
  await group.move(2, nodeIdOf(1, 2));
  expect(await group.done(handle.transferLeadership(1))).toBe(handle.id);
  expect(await seen()).toEqual({ count: 3, host: 1 });
});

describe("typed state", () => {
  class Missing extends Error {}

  async function beginTyped() {
    const notices: string[] = [];
    const group = new RoutedGroup((): StateMachine<ReplicatedQuery, unknown> =>
      cart.newStateMachine(),
    );
    const platform = {
      clock: group.clock,
      isDevelopment: true,
      findImpurity: () => undefined,
      warn() {},
      notify: (message: string) => notices.push(message),
    };
    const cart = replicatedOn(platform, {
      initial: (): { items: string[] } => ({ items: [] }),
      errors: { Missing },
      commands: { add: (state, item: string) => state.items.push(item) },
      queries: {
        at(state, index: number) {
          if (index >= state.items.length) throw new Missing("no such item");
          return new Map([[index, state.items[index]]]);
        },
      },
    });
    return { group: await group.begin(), cart, notices };
  }

  test("commands, queries and their errors are the same with and without a copy", async () => {
    const { group, cart } = await beginTyped();
    for (const [index, host] of [4, 2].entries()) {
      const calls = cart.on(group.handle(host));
      expect(await group.done(calls.add("apple"))).toBe(index + 1);
      expect(await group.done(calls.at(index))).toEqual(new Map([[index, "apple"]]));
      await expect(group.done(calls.at(9))).rejects.toBeInstanceOf(Missing);
    }
  });

  test("a listener needs a copy here, is told when that leaves, and follows the next", async () => {
    const { group, cart, notices } = await beginTyped();
    const refused = await cart
      .onApplied(group.handle(5), () => {})
      .catch((error: unknown) => error);
    expect(refused).toBeInstanceOf(RaftError);
    expect(String(refused)).toContain("onApplied needs a copy of the group carts/3");

    const handle = group.handle(3);
    const heard: string[] = [];
    await group.done(
      cart.onApplied(handle, ({ kind }, { items }) => heard.push(`${kind} ${items.join()}`)),
    );
    const add = (item: string) => group.done(cart.on(handle).add(item)).then(() => group.run(100));
    await add("a");
    await group.move(3, 4);
    await add("b");
    expect(notices).toEqual([expect.stringContaining("the group carts/3 has left this host")]);
    await group.move(4, nodeIdOf(3, 1));
    await add("c");
    await handle.close();
    await group.done(cart.on(group.handle(3)).add("d"));
    await group.run(100);
    expect(heard).toEqual(["restored ", "applied a", "restored a,b", "applied a,b,c"]);
  });
});

test("a host without a copy holds commands back while many are unanswered", async () => {
  const group = await begin();
  const handle = group.handle(4);
  await group.done(handle.propose("a"));
  await group.run(100);
  const command = new Uint8Array(1024 * 1024);
  group.fate = "silent";
  const calls = Promise.allSettled([
    handle.propose(command),
    handle.propose("b", { timeoutMs: 1000 }),
    handle.propose("c"),
  ]);
  await group.run(1100);
  await handle.close();
  expect(await calls).toMatchObject(
    ["stopped", "unavailable", "closed"].map((code) => ({ reason: { code } })),
  );
  expect(group.asked).toHaveLength(2);
});

test("commands do not pass those that went to a follower before the leader was known", async () => {
  const group = await begin();
  await group.done(group.handle(5).read("count"));
  const [first = 0] = group.asked.slice(-1);
  // A new group makes the same choices, so its host 5 begins with a follower.
  const other = await begin();
  await other.done(other.copy(1).transferLeadership((first % 3) + 1));
  await other.run(100);
  const handle = other.handle(5);
  const answered = handle.propose("a");
  other.fate = "silent";
  void Promise.allSettled([handle.propose("b")]);
  await other.done(answered);
  const later = handle.propose("c");
  await other.run(500);
  expect(other.asked).toEqual([first, first]);
  await other.done(later);
  expect(other.asked).toEqual([first, first, (first % 3) + 1]);
});
