import { readFileSync } from "node:fs";
import { joinChunks } from "@quorate/core";
import { SendWindow } from "@quorate/runtime";
import { ManualClock } from "@quorate/runtime/testing";
import { decodeFrame, encodeFrame, FrameMemory } from "@quorate/wire";
import { expect, test } from "vitest";
import { decodeBundle, frameBundle, type Parcel } from "./bundle.ts";
import { type Card, decodeCards, encodeCard } from "./card.ts";
import { FairQueue, Flow } from "./fair-queue.ts";
import { Reassembly } from "./fragments.ts";

const head = { from: 11, to: 22, number: 3, echo: 2, cardsEcho: 1 };
const route = { group: 7, from: 5, to: 6 };

function example(name: string): Uint8Array {
  const page = readFileSync(new URL("../../FORMAT.md", import.meta.url), "utf8");
  const block = page.split(`\`\`\`hex ${name}\n`)[1]?.split("```")[0] ?? "";
  return Uint8Array.from(Buffer.from(block.replaceAll(/#.*|\s/g, ""), "hex"));
}

/** The parcel of a frame with `payload`, which comes in two chunks. */
function parcelOf(payload: Uint8Array): Parcel {
  const chunks = encodeFrame("raft", [payload.subarray(0, 1), payload.subarray(1)]);
  return { route, type: "raft", chunks, skippedBytes: 16, bytes: payload.length };
}

function bytesOf(length: number): Uint8Array {
  return new Uint8Array(Buffer.alloc(length, `${length} bytes.`));
}

function sent(parcels: readonly Parcel[]): Uint8Array[] {
  return frameBundle(head, parcels, undefined, new FrameMemory());
}

test("bundles and cards are as FORMAT.md shows them", () => {
  expect(decodeFrame(sent([parcelOf(Uint8Array.of(0x68, 0x69))])).payload).toEqual(
    example("bundle"),
  );
  const card: Card = {
    node: 1,
    run: 4,
    end: 5,
    incarnation: Uint8Array.from({ length: 16 }, (_, position) => position),
    origin: undefined,
    wanted: [2],
    seen: 6,
    refusal: undefined,
    point: { leader: 1, term: 2, index: 9 },
  };
  expect(encodeCard([7, card])).toEqual(example("cards"));
  expect(decodeCards(joinChunks([example("cards"), encodeCard([8, undefined])]))).toEqual([
    [7, card],
    [8, undefined],
  ]);
});

test("large payloads are not copied, and their checksums add up to that of the frame", () => {
  const payloads = [20_000, 10, 9000, 8192, 8191].map(bytesOf);
  const chunks = sent(payloads.map(parcelOf));
  const isReferenced = ({ buffer }: Uint8Array): boolean =>
    chunks.some((one) => one.buffer === buffer);
  expect(payloads.map(isReferenced)).toEqual([true, false, true, true, false]);
  const { parcels } = decodeBundle(decodeFrame(chunks).payload);
  expect(
    parcels.map(({ payload }, at) => Buffer.compare(payload, payloads[at] ?? payload)),
  ).toEqual([0, 0, 0, 0, 0]);
});

test("pieces make their frame in any order, and none if one is lost", () => {
  const payload = bytesOf(150_000);
  const reassembly = new Reassembly();
  const window = new SendWindow({ bytesMin: 2 ** 19, bytesMax: 2 ** 19, intervalMs: 25 });
  const queue = new FairQueue(window, new ManualClock());
  const split = (): Parcel[] => {
    queue.push(new Flow(), parcelOf(payload));
    return queue.take();
  };
  const arrive = (fragments: readonly Parcel[]): (number | undefined)[] =>
    decodeBundle(decodeFrame(sent(fragments)).payload).parcels.map(
      ({ fragment, payload: bytes }) => {
        const whole = fragment && reassembly.add(fragment, bytes);
        return whole && Buffer.compare(whole, payload);
      },
    );
  expect(arrive(split().slice(1))).toEqual([undefined, undefined]);
  expect(arrive(split().toReversed())).toEqual([undefined, undefined, 0]);
});
