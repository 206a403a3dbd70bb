import { incarnationBytes, originIdBytes } from "@quorate/wire";
import { expect, test } from "vitest";
import { CardExchange } from "./card-exchange.ts";
import { type Card, encodeCard } from "./card.ts";

const group = 7;
const origin = { id: new Uint8Array(originIdBytes).fill(2), founders: [1, 2, 3] };
const card: Card = {
  node: 1,
  run: 1,
  end: 1,
  incarnation: new Uint8Array(incarnationBytes).fill(1),
  origin,
  wanted: [2],
  seen: 0,
  refusal: undefined,
  point: undefined,
};

/** What a host keeps of each of `cards`, which arrive one after the other. */
function keptOf(...cards: readonly Card[]): (Card | undefined)[] {
  const exchange = new CardExchange();
  return cards.map((each, offset) => {
    exchange.onBatch({ number: offset + 1, bytes: encodeCard([group, each]) });
    return exchange.of(group);
  });
}

test("a card shares the parts that have not changed with the one before it", () => {
  const resting = { ...card, point: { leader: 1, term: 2, index: 3 } };
  const [first, second] = keptOf(card, resting);
  expect(second).toEqual(resting);
  expect(second?.incarnation).toBe(first?.incarnation);
  expect(second?.origin).toBe(first?.origin);
  expect(second?.wanted).toBe(first?.wanted);
});

test.each<[string, Partial<Card>]>([
  ["another incarnation", { incarnation: new Uint8Array(incarnationBytes) }],
  ["another origin", { origin: { ...origin, id: new Uint8Array(originIdBytes) } }],
  ["other founders", { origin: { ...origin, founders: [] } }],
  ["no origin", { origin: undefined }],
  ["other peers", { wanted: [2, 3] }],
])("a card with %s replaces the one before it", (_, change) => {
  const changed = { ...card, ...change };
  expect(keptOf(card, changed, card)).toEqual([card, changed, card]);
});
