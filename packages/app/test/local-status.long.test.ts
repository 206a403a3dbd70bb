// What the member of a local group reports of its settings.
import { expect, test } from "vitest";
import { SecretFiles } from "../../node/test/secret-files.ts";
import { openStore } from "../src/open-store.ts";

test.for([
  ["no setting", undefined, true],
  ["a function", () => true, false],
] as const)("a local group reports the user's own mayFound: %s", async ([, mayFound, isSure]) => {
  const dataDir = (await SecretFiles.create()).path("data");
  const options = { dataDir, mayFound, thread: false, onError: () => {} };
  await using store = await openStore({ discover: "local", ...options });
  await store.put("a", 1, { timeoutMs: 60_000 });
  expect(store.replica.status().forming?.recovery).toMatchObject({
    isLocal: true,
    mayFound: isSure,
  });
});
