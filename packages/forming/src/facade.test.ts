import { RaftNode } from "@quorate/core";
import type { CompanionHost } from "@quorate/runtime";
import { ManualClock } from "@quorate/runtime/testing";
import { expect, test } from "vitest";
import { type FacadeDeps, ReplicaFacade } from "./facade.ts";

test("a proposal that need not wait for the gate does not pass an earlier one that does", async () => {
  const proposed: unknown[] = [];
  const propose = async (command: unknown) => ({ index: proposed.push(command) });
  const node = new RaftNode(1, [1]);
  let isCutOff = false;
  const deps = { clock: new ManualClock(), callTimeoutMs: 5000, isCutOff: () => isCutOff };
  const facade = new ReplicaFacade(deps as unknown as FacadeDeps);
  const link = { node, replica: { propose, subscribe: () => {} } };
  facade.attach(link as unknown as CompanionHost<unknown, unknown>);
  facade.gate.attach(node, { kind: "denied", cause: "unread" });

  const first = facade.propose("first");
  isCutOff = true;
  const second = facade.propose("second");
  facade.gate.set({ kind: "free" });
  await Promise.all([first, second]);
  expect(proposed).toEqual(["first", "second"]);
});
