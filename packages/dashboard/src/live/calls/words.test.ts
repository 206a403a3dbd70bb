import { expect, test } from "vitest";
import { sentence } from "./words.ts";

test("a clause becomes a sentence with one mark at its end", () => {
  expect(["it has stopped", "it has stopped.", "is a majority running?"].map(sentence)).toEqual([
    "It has stopped.",
    "It has stopped.",
    "Is a majority running?",
  ]);
});
