import { expect, test } from "vitest";
import { choiceOf } from "./command-line.ts";
import { steps } from "./page/steps.ts";

test("each step of the page is a valid command line", () => {
  for (const { args } of Object.values(steps)) {
    for (const name of choiceOf(args.split(" ")).names) expect(args).toContain(`--${name}`);
  }
});

test.each([
  ["--peers --core --round-trip 1", "--round-trip does not go with --core, but only with --peers"],
  ["--page --redis", "--page goes with no other part"],
])("refuses %s", (args, message) => {
  expect(() => choiceOf(args.split(" "))).toThrow(message);
});
