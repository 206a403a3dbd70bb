import { type Entry, newEntry, type NodeId, none, RaftError } from "@quorate/core";
import type { Damage } from "@quorate/wal";
import {
  type Call,
  decodeCall,
  decodeFrame,
  encodeCallResult,
  encodeEntry,
  encodeFrame,
  encodeRecord,
} from "@quorate/wire";
import { expect, test } from "vitest";
import { longTest } from "../../../../scripts/suite/effort.ts";
import { EntryFetcher } from "./fetch-entries.ts";
import { ManualClock, SeededRandom } from "../testing.ts";

/** Damage that can be repaired with entry 1. */
const damage = {
  place: "a file",
  missing: { first: 1, last: 1, lastTerm: none },
  mend: async (): Promise<boolean> => false,
};

test("EntryFetcher remembers what the newest said that it asked, however many there were", async () => {
  const clock = new ManualClock();
  const fetcher: EntryFetcher = new EntryFetcher({
    clock,
    random: new SeededRandom(1),
    send: (to, chunks) => {
      const { requestId } = decodeCall(decodeFrame(chunks).payload);
      const refusal = {
        requestId,
        ok: false,
        code: "log_lost",
        message: "no",
        leader: none,
      } as const;
      const frame = decodeFrame(encodeFrame("call-result", encodeCallResult(refusal)));
      clock.defer(() => fetcher.receiver.onFrame(to, frame));
      return true;
    },
  });
  for (let peer = 100; peer < 200; peer++) fetcher.receiver.onConnected(peer);
  let isOver = false;
  const repairing = fetcher.repair([damage], 1).finally(() => {
    isOver = true;
  });
  for (let turn = 0; turn < 1000 && !isOver; turn++) {
    if (clock.hasDeferred) clock.runDeferred();
    else clock.advance(1);
    for (let step = 0; step < 16; step++) await Promise.resolve();
  }
  expect(await repairing).toBeUndefined();
  const answers = fetcher.answers.split(", ");
  expect(answers).toHaveLength(32);
  expect(answers.at(-1)).toBe("node 199: log_lost: no");
});

/** Damage in which entries 1 to `last` are missing, and which accepts any entries as a repair. */
function missing(last: number): { readonly lost: Damage; readonly taken: Entry[] } {
  const taken: Entry[] = [];
  const lost: Damage = {
    place: "here",
    missing: { first: 1, last, lastTerm: 1 },
    mend: async (entries) => {
      for (const entry of entries) taken.push(entry);
      return true;
    },
  };
  return { lost, taken };
}

/** A fetcher, with its requests and the members that it asked. */
function fetching(): {
  readonly clock: ManualClock;
  readonly fetcher: EntryFetcher;
  readonly asked: (readonly [NodeId, Call])[];
  readonly answer: (from: NodeId, requestId: number, result: Uint8Array | RaftError) => void;
} {
  const clock = new ManualClock();
  const asked: (readonly [NodeId, Call])[] = [];
  const send = (to: NodeId, chunks: readonly Uint8Array[]): boolean => {
    const payload = Buffer.concat(chunks.slice(1));
    asked.push([to, decodeCall(new Uint8Array(payload))]);
    return true;
  };
  const fetcher = new EntryFetcher({ clock, random: new SeededRandom(1), send });
  const answer = (from: NodeId, requestId: number, result: Uint8Array | RaftError): void => {
    const chunks = encodeCallResult(
      result instanceof RaftError
        ? { requestId, ok: false, code: result.code, message: result.message, leader: 0 }
        : { requestId, ok: true, result },
    );
    const payload = new Uint8Array(Buffer.concat(chunks));
    fetcher.receiver.onFrame(from, { type: "call-result", payload });
  };
  return { clock, fetcher, asked, answer };
}

function lent(entries: readonly Entry[]): Uint8Array {
  return new Uint8Array(Buffer.concat(entries.flatMap((one) => encodeRecord([encodeEntry(one)]))));
}

function command(index: number): Entry {
  return newEntry({ term: 1, index }, "command", new Uint8Array(1));
}

/** Lets everything happen that takes no time. */
async function settle(): Promise<void> {
  for (let turn = 0; turn < 20; turn++) await Promise.resolve();
}

test("an answer counts if it comes from who was asked", async () => {
  const { fetcher, asked, answer } = fetching();
  const { lost, taken } = missing(1);
  fetcher.receiver.onConnected(2);
  const repaired = fetcher.repair([lost], 1000);
  await settle();
  const [to, { requestId }] = asked[0] ?? [0, { requestId: 0 }];
  expect(to).toBe(2);
  answer(3, requestId, new RaftError("log_lost", "not here"));
  fetcher.receiver.onFrame(3, { type: "call-result", payload: Uint8Array.of(1) });
  await settle();
  answer(2, requestId, lent([command(1)]));
  expect(await repaired).toMatchObject({ lent: { by: 2 } });
  expect(taken).toEqual([command(1)]);
});

longTest("an answer may hold any number of entries", async () => {
  const { fetcher, asked, answer } = fetching();
  const { lost, taken } = missing(500_000);
  fetcher.receiver.onConnected(2);
  const repaired = fetcher.repair([lost], 1000);
  await settle();
  const entries = Array.from({ length: 500_000 }, (_, place) => command(place + 1));
  answer(2, asked[0]?.[1].requestId ?? 0, lent(entries));
  expect(await repaired).toMatchObject({ lent: { last: 500_000 } });
  expect(taken).toHaveLength(500_000);
});

test("a member that does not answer leaves time to ask the others, however little there is", async () => {
  const { clock, fetcher, asked, answer } = fetching();
  const { lost } = missing(1);
  fetcher.receiver.onConnected(2);
  const repaired = fetcher.repair([lost], 30);
  await settle();
  for (const peer of [3, 4]) fetcher.receiver.onConnected(peer);
  for (let ms = 0; ms < 29 && asked.length < 3; ms++) {
    clock.advance(1);
    await settle();
  }
  expect(asked.map(([to]) => to)).toEqual([2, 3, 4]);
  answer(4, asked[2]?.[1].requestId ?? 0, lent([command(1)]));
  expect(await repaired).toMatchObject({ lent: { by: 4 } });
});

test("a member that gives entries one by one is not waited for any longer than others", async () => {
  const { clock, fetcher, asked, answer } = fetching();
  const { lost, taken } = missing(100);
  fetcher.receiver.onConnected(2);
  const repaired = fetcher.repair([lost], 10_000);
  for (let round = 0; round < 50; round++) {
    await settle();
    clock.advance(1500);
    const { requestId } = asked.at(-1)?.[1] ?? { requestId: 0 };
    answer(2, requestId, lent([command(round + 1)]));
  }
  await settle();
  expect(asked).toHaveLength(6);
  expect(await repaired).toBe(undefined);
  expect(fetcher.answers).toBe("node 2: unavailable: it did not answer within 1250 ms");
  expect(taken).toEqual([]);
});
