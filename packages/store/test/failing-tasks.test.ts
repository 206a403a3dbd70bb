import { RaftError } from "@quorate/core";
import { explain } from "@quorate/runtime";
import { expect, test, vi } from "vitest";
import { Members } from "./members.ts";

test("a chore that keeps failing backs off, and is a finding until it succeeds", async () => {
  const members = new Members(undefined, [1]);
  const { store, replica } = await members.start(1);
  await members.untilLed();
  await members.done(store.grant("0123456789abcdef", 2000));
  const propose = vi
    .spyOn(replica, "propose")
    .mockRejectedValue(new RaftError("busy", "out of luck"));
  const findings = () =>
    explain(replica.status()).filter(({ subject }) => subject === "expire-leases");
  await members.run(20_000);
  expect(findings()).toEqual([]);
  await members.run(15_000);
  expect(findings()).toMatchObject([{ code: "task_failing" }]);
  expect(findings()[0]?.message).toMatch(/cannot end expired leases.*out of luck/);
  expect(propose.mock.calls.length).toBeLessThan(200);
  // Without a leader, that is the one cause to report.
  expect(explain({ ...replica.status(), leader: 0 }).map(({ code }) => code)).not.toContain(
    "task_failing",
  );
  propose.mockRestore();
  await members.run(2000);
  expect(explain(replica.status())).toEqual([]);
});
