import { expect, test } from "vitest";
import { Listing } from "./listing.ts";

function newListing() {
  const listing = new Listing();
  const answer = (count: number, addresses: readonly string[], isPartial = false): void => {
    for (let left = count; left > 0; left--) listing.onAnswer(addresses, isPartial);
  };
  return { listing, answer };
}

test("an address is listed until three answers in a row have left it out", () => {
  const { listing, answer } = newListing();
  answer(1, ["own", "x"]);
  answer(2, ["own"]);
  expect(listing.addresses).toEqual(["x", "own"]);
  answer(1, ["own"]);
  expect(listing.addresses).toEqual(["own"]);
});

test.each([
  ["has eight addresses", ["x 1 2 3 4 5 6 7".split(" ")]],
  ["has left an address out for a moment", [["x", "y"], ["x"], ["x", "y"]]],
])("once an answer %s, only many show that an address is not listed", (_, answers) => {
  const { listing, answer } = newListing();
  for (const addresses of answers) answer(1, addresses);
  answer(59, ["own"]);
  expect(listing.isListed("x")).toBe(true);
  answer(1, ["own"]);
  expect(listing.isListed("x")).toBe(false);
});

test("an answer that is known to be partial shows no absence", () => {
  const { listing, answer } = newListing();
  answer(1, ["own", "x"]);
  answer(100, ["own"], true);
  expect(listing.isListed("x")).toBe(true);
});
