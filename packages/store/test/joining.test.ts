import { RaftError } from "@quorate/core";
import { type Companion, openReplica } from "@quorate/runtime";
import { SeededRandom } from "@quorate/runtime/testing";
import { expect, test } from "vitest";
import { encodeNumbers } from "../src/format/question.ts";
import type { KvAnswer, KvQuery } from "../src/machine/machine.ts";
import { StoreMember } from "../src/member/member.ts";
import { Members } from "./members.ts";
import { StallingDisk } from "./stalling-disk.ts";

type Answer = Companion<KvQuery, KvAnswer>["answer"];

const noCompanion = new RaftError("unknown_message", "it has no companion");

/** A group of one with format 4, and the node 2, which waits to be added. */
async function joining(answer: Answer | undefined) {
  const group = new Members(undefined, [1]);
  const { store, replica } = await group.start(1);
  await group.until(() => store.status().format.used === 4);
  const { clock } = group;
  const joiner = new StoreMember({ clock, formatMax: 1 });
  const disk = new StallingDisk();
  const opening = openReplica({
    id: 2,
    join: true,
    voters: [],
    clusterId: "test",
    stateMachine: joiner.stateMachine,
    companion: { ...joiner.companion, ...(answer && { answer }) },
    disk,
    network: group.hub.network(2),
    clock,
    random: new SeededRandom(2),
    segmentBytes: 16 * 1024,
    reserveBytes: 0,
    flightRecorderBytes: 0,
  });
  const refused: unknown[] = [];
  (await group.done(opening)).subscribe((event) => {
    if (event.kind === "message-refused") refused.push(event.error);
  });
  const add = async (): Promise<string> => {
    const end = await replica.members.add({ id: 2, address: "b:1" }, { timeoutMs: 2000 }).then(
      () => "",
      (error: unknown) => `${error instanceof RaftError ? error.code : String(error)}, `,
    );
    return `${end}voters ${replica.status().voters.join()}`;
  };
  return { group, store, disk, refused, add };
}

test.for<[string, Answer | undefined, string]>([
  ["is of this version, though held back", undefined, "voters 1,2"],
  ["has no companion", () => Promise.reject(noCompanion), "voters 1,2"],
  ["answers as 0.2.0 does", async () => encodeNumbers([2]), "unsupported_version, voters 1"],
  ["answers as 0.3.0 does", async () => encodeNumbers([3, 3]), "unsupported_version, voters 1"],
  ["stops before it answers", () => new Promise(() => {}), "catch_up_failed, voters 1"],
])("a node that %s is added to a group with format 4", async ([, answer, expected]) => {
  const { group, refused, add } = await joining(answer);
  expect(await group.done(add())).toBe(expected);
  expect(refused).toEqual([]);
});

test("a learner that has fallen behind by the time it answers has to catch up again", async () => {
  let isReady = false;
  const { group, store, disk, add } = await joining(async () => {
    if (isReady) return encodeNumbers([4, 4]);
    throw new RaftError("busy", "not yet");
  });
  const adding = add();
  await group.run(500);
  disk.stalls = () => true;
  await group.done(store.write({ kind: "put", key: "k", value: "v" }));
  await group.run(200);
  isReady = true;
  expect(await group.done(adding)).toBe("catch_up_failed, voters 1");
});
