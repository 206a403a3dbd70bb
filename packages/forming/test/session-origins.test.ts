import { at, newEntry, RaftError } from "@quorate/core";
import {
  exactlyOnce,
  InstanceLife,
  openSession,
  ReplicaSession,
  type StateMachine,
} from "@quorate/runtime";
import { expect, test } from "vitest";
import { Instances } from "./instances.ts";

/** Counts its commands. */
function counter(): StateMachine<undefined, number> {
  let count = 0;
  return exactlyOnce({
    apply: (entries) => entries.map(() => Uint8Array.of(++count)),
    query: () => count,
    snapshots: {
      kind: "memory",
      save: () => [Uint8Array.of(count)],
      async restore(chunks) {
        for await (const chunk of chunks) count = at([...chunk], 0);
      },
    },
  });
}

test("no session and no waiting call is carried into another group", async () => {
  const world = new Instances();
  const { clock, discover } = world;
  world.discover = (asker) => [asker];
  const begin = async () => {
    const started = world.spawn({ stateMachine: counter(), expect: 1 });
    const replica = await world.done(started.instance.joined);
    // It has the same id in both groups, and its first command the same number.
    const session = await world.done(openSession(replica, { clock }));
    return { ...started, replica, session };
  };
  const [older, younger] = [await begin(), await begin()];
  await world.done(older.session.propose("same"));
  world.discover = discover;
  await world.until(() => younger.events.some(({ kind }) => kind === "yielded"), 1);
  const waiting = younger.replica.propose("plain").catch((error: unknown) => error);
  const applied = await world.done(younger.session.propose("same"));
  expect(applied).toMatchObject({ isReplay: false, result: Uint8Array.of(2) });
  expect(await waiting).toMatchObject({ code: "unavailable", outcome: "not-applied" });
});

test("a command after a long pause has an outcome, though the first answer is lost", async () => {
  const world = new Instances();
  const machine = counter();
  let index = 0;
  const propose = async (command: Uint8Array) => {
    const results = await machine.apply([
      newEntry({ term: 1, index: ++index }, "command", command),
    ]);
    if (index === 2) throw new RaftError("leadership_lost", "the leader is gone");
    return { index, result: at(results, 0) };
  };
  const { clock } = world;
  const own = new ReplicaSession({ propose }, new InstanceLife(), { clock }, { isOwn: true });
  const session = await own.open();
  world.clock.advance(600_000);
  expect(await world.done(session.propose("one"))).toMatchObject({ result: Uint8Array.of(1) });
});
