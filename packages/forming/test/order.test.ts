// A founder gets the questions of its proposer in any order, and at any time.
import { at } from "@quorate/core";
import { expect, test } from "vitest";
import { decodeAnswer, encodeMessage, type Question } from "../src/messages.ts";
import type { Announcement } from "../src/rules/view.ts";
import { World } from "./world.ts";

const proposer: Announcement = {
  clusterId: "test",
  token: "0",
  address: "proposer:7001",
  format: 0,
  continues: false,
  known: [],
};

test("a founder stays bound if an older announcement of its proposer arrives late", async () => {
  const world = new World();
  const { address } = at(world.add(1), 0);
  await world.run(100);
  const ask = async (question: Question): Promise<Announcement> =>
    decodeAnswer(await world.done(world.put(address, encodeMessage(question)))).card;
  const own = await ask({ kind: "look", card: proposer });
  world.split([proposer.address]);
  await world.run(1000);
  const origin = "a".repeat(32);
  const bound = { ...proposer, accepted: origin };
  await ask({ kind: "look", card: proposer });
  await ask({ kind: "found", card: bound, founding: { origin, founders: [proposer, own] } });
  await ask({ kind: "look", card: proposer });
  await world.run(100);
  expect((await ask({ kind: "look", card: bound })).accepted).toBe(origin);
});

// Otherwise two founders can take turns in withdrawing just as the next proposal comes, for ever.
test.each(["is writing", "is about to write"])(
  "a founder that %s its state does not refuse a proposal for that",
  async (when) => {
    const world = new World();
    const { address, disk } = at(world.add(1), 0);
    await world.run(100);
    const put = (question: Question) =>
      world.put(address, encodeMessage(question)).then(decodeAnswer);
    const { card: own } = await world.done(put({ kind: "look", card: proposer }));
    world.split([proposer.address]);
    await world.run(1000);
    const propose = (origin: string) =>
      put({
        kind: "found",
        card: { ...proposer, accepted: origin },
        founding: { origin, founders: [proposer, own] },
      });
    const writing = new Promise<void>((resolve) => {
      disk.intercept = (): undefined => {
        resolve();
      };
    });
    const first = propose("a".repeat(32));
    const second = () => propose("b".repeat(32));
    const answers = [first, when === "is writing" ? writing.then(second) : second()] as const;
    const [, next] = await world.done(Promise.all(answers));
    expect([next.refusal, next.card.accepted]).toEqual([undefined, "b".repeat(32)]);
  },
);
