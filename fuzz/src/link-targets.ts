import { decodeBundle, decodeCards, encodeCard, frameBundle } from "@quorate/host";
import { decodeFrame, FrameMemory } from "@quorate/wire";
import { join, type Target, target } from "./target.ts";

const id = new Uint8Array(16).fill(7);
const card = { node: 10_001, run: 300, end: 301, incarnation: id, wanted: [2, 20_002], seen: 9 };
const bare = { ...card, origin: undefined, refusal: undefined, point: undefined };
const cards = join([
  encodeCard([1, { ...bare, point: { leader: 1, term: 2, index: 70_000 } }]),
  encodeCard([200, { ...bare, origin: { id, founders: [1, 2] } }]),
  encodeCard([3, { ...bare, refusal: { code: "removed", message: "grüß" } }]),
  encodeCard([4, undefined]),
]);

const head = { from: 2 ** 52, to: 5, number: 300, echo: 299, cardsEcho: 1 };
const route = { group: 7, from: 301, to: 9 };
const parcel = { route, type: "raft", chunks: [id], skippedBytes: 0, bytes: id.length } as const;
const piece = { ...parcel, piece: { whole: 1, index: 1, count: 2 } };
const bundles = [
  frameBundle(head, [], undefined, new FrameMemory()),
  frameBundle(head, [parcel, piece], { number: 2, bytes: cards }, new FrameMemory()),
].map((frame) => decodeFrame(frame).payload);

/** What the links between hosts read. */
export const linkTargets: readonly Target[] = [
  target(decodeBundle, bundles),
  target(decodeCards, [cards], { encode: (changes) => changes.map(encodeCard) }),
];
