import { expect, test } from "vitest";
import { innerOf, setInner } from "./replica.ts";

test("a replica of this version has its inner interface, and a user's own object has an empty one", () => {
  const [replica, inner] = [{}, { callTimeoutMs: 7000 }];
  setInner(replica, inner);
  expect(innerOf(replica)).toBe(inner);
  expect(innerOf({ [Symbol.for("other")]: inner, [Symbol("local")]: inner })).toEqual({});
});

test.for(["quorate.callTimeoutMs", "quorate.replica.9.0.0"])(
  "the replica of another version, which has the symbol %s, is refused",
  (name) => {
    expect(() => innerOf({ [Symbol.for(name)]: undefined })).toThrow(
      /^unsupported_version: .*another version has started the replica/,
    );
  },
);
