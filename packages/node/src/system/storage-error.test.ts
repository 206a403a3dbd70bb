import { expect, test } from "vitest";
import { storageError, syncError } from "./storage-error.ts";

test("a refusal by the permission model of Node.js says how to do without files", () => {
  const refusal = Object.assign(new Error("fsync is disabled."), { code: "ERR_ACCESS_DENIED" });
  for (const { message } of [syncError("data", refusal), storageError("open data", refusal)]) {
    expect(message).toMatch(
      /fsync is disabled\. A member must sync .* --permission-audit.* a client of members that run elsewhere$/,
    );
  }
});
