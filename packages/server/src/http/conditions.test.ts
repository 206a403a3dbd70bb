import { expect, test } from "vitest";
import { conditionsOf } from "./conditions.ts";

test("conditionsOf lets a tag match nothing that is a number beyond every revision", () => {
  const { match } = conditionsOf({ "if-match": '"7", "9999999999999999"' });
  expect(match).toEqual({ isListed: true, revisions: [7] });
});
