import { expect, test } from "vitest";
import { electionOf, foundingOf, joinsIn, type ProbeResult, unseenIn } from "./view.ts";

function memberAt(address: string, leader: string): ProbeResult {
  const member = {
    origin: "a".repeat(32),
    id: 1,
    last: { term: 1, index: 1 },
    leader,
    leaderlessMs: 0,
  };
  const announcement = {
    clusterId: "test",
    token: address,
    address,
    format: 0,
    continues: false,
    known: [],
    member,
  };
  return { kind: "answered", address, forMs: 0, announcement };
}

test("a leader that answers is asked before an address that another member gives for it", () => {
  const probes = [memberAt("follower:7001", "former:7001"), memberAt("leader:7001", "leader:7001")];
  const listing = { unreached: [], isOwnListed: true, leaderlessMs: 0, watchedMs: 0 };
  expect(
    joinsIn({ probes, undiscovered: undefined, stillMs: 0, ...listing }).map(
      ({ address }) => address,
    ),
  ).toEqual(["leader:7001", "former:7001"]);
});

test("a silent address suggests a blocked process or the MTU, unless it takes no connection", () => {
  const reasonAfter = (last: { failure?: string }): string | undefined => {
    const probes = [{ kind: "silent", address: "a:1", forMs: 5000, ...last } as const];
    const view = { probes, undiscovered: undefined, stillMs: 0, isOwnListed: true };
    return unseenIn({ ...view, unreached: ["a:1"] }, "no group is founded")?.reason;
  };
  expect(reasonAfter({})).toMatch(/may be blocked.*MTU/);
  expect(reasonAfter({ failure: "no connection within 4000 ms" })).not.toMatch(/blocked|MTU/);
});

test("a group that stays without a leader, although its instances answer, suggests the MTU", () => {
  for (const waitOf of [electionOf, foundingOf]) {
    expect(waitOf("a".repeat(32)).reason).toContain("MTU");
  }
});
