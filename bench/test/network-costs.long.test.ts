// What a lone call at a follower costs on the network, in a group of three with default options. A busy
// machine prolongs calls, so that more packets of timers fall into them, too. Each test therefore waits for
// a series of calls that shows their own cost.
import { setTimeout as delay } from "node:timers/promises";
import { at } from "@quorate/scripts/at";
import { expect, test } from "vitest";
import { testProcesses } from "../../scripts/processes/of-test.ts";
import { NetworkGroup } from "../src/network/group.ts";
import type { CallKind } from "../src/network/tasks.ts";
import { Samples } from "../src/samples.ts";

// Each call has a request and an answer. A write adds two appends and their acknowledgements. A store also
// announces the commit, which takes a packet of its own only to the follower that gets no answer.
const costs = {
  replica: { read: { roundTrips: 1, packets: 2 }, write: { roundTrips: 2, packets: 6 } },
  store: { read: { roundTrips: 1, packets: 2 }, write: { roundTrips: 2, packets: 7 } },
} as const;
const kinds = ["read", "write"] as const;
const timeout = 300_000;

test.for(["replica", "store"] as const)(
  "a read and a write at a follower of a %s take the least packets and round trips",
  async (system) => {
    const group = await NetworkGroup.start(testProcesses(), { system });
    group.machines.setAllLinks({ roundTripMs: 1 });
    for (const kind of kinds) {
      // Heartbeats and probes add to many calls, and a few calls share a packet with the next one.
      const lowerQuartile = async (): Promise<number> => {
        const calls = await callAtFollower(group, kind, 40);
        return new Samples(calls.map(({ packetCount }) => packetCount)).percentile(25);
      };
      const message = `the packets of a ${kind} in the whole group`;
      await expect.poll(lowerQuartile, { timeout, message }).toBe(costs[system][kind].packets);
    }

    const roundTripMs = 200;
    group.machines.setAllLinks({ roundTripMs });
    for (const kind of kinds) {
      // No call is faster than its round trips, so five calls in a row must have had no time for a further one.
      const mostRoundTrips = async (): Promise<number> => {
        const calls = await callAtFollower(group, kind, 5);
        return Math.floor(Math.max(...calls.map(({ ms }) => ms)) / roundTripMs);
      };
      const message = `the round trips of a ${kind}`;
      await expect.poll(mostRoundTrips, { timeout, message }).toBe(costs[system][kind].roundTrips);
    }
  },
);

/** Makes `count` calls, one at a time. Rejects unless all succeed under the same leader. */
async function callAtFollower(group: NetworkGroup, kind: CallKind, count: number) {
  const term = await group.term();
  const follower = at(group.othersThan(await group.leader()), 0);
  const calls = [];
  for (let sentCount = group.machines.sentPacketCount(); calls.length < count;) {
    const { ms, failure } = await group.ask(follower, "time", kind);
    expect(failure).toBeUndefined();
    // The pause keeps the next call's packets from carrying the news of a commit.
    await delay(5);
    const packetCount = group.machines.sentPacketCount() - sentCount;
    sentCount += packetCount;
    calls.push({ ms, packetCount });
  }
  expect(await group.term(), "the term").toBe(term);
  return calls;
}
