import assert from "node:assert/strict";
import { mock, test } from "node:test";
import { testGroup } from "quorate/testing";
import { startJobs } from "./jobs.ts";

test("sends the invoices once a day", async () => {
  await using group = await testGroup();
  group.useAsDefault();
  const send = mock.fn(async () => {});
  startJobs(send);

  await group.advance("48h");

  assert.equal(send.mock.callCount(), 2);
});
