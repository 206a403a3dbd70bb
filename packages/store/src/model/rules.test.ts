import { expect, test } from "vitest";
import { checkRangeRequest } from "./rules.ts";

test.each(["revision", "modRevisionMax", "createRevisionMax"])(
  "checkRangeRequest refuses null as %s, with which a read would find nothing",
  (name) => {
    expect(() => checkRangeRequest({ key: "a", [name]: null })).toThrow(
      `${name} must be an integer`,
    );
  },
);
