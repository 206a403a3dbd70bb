import { expect, test } from "vitest";
import { testProcesses } from "../../scripts/processes/of-test.ts";
import { NetworkGroup } from "../src/network/group.ts";

test.concurrent.for(["store", "store-no-thread"] as const)(
  "the instances of a %s share a key that they all update, also after the leader is killed",
  async (system, context) => {
    const group = await NetworkGroup.start(testProcesses(context), { system });
    group.machines.setAllLinks({ roundTripMs: 20 });
    const countTo = async (first: number, last: number): Promise<void> => {
      const shares = await Promise.all(group.running.map((id) => group.ask(id, "countTo", last)));
      const sums = shares.flat().toSorted((one, other) => one - other);
      expect(sums).toEqual(sums.map((_, place) => first + place));
      const evenCount = sums.length / shares.length;
      for (const share of shares) expect(share.length).toBeGreaterThan(evenCount / 3);
    };
    await countTo(1, 150);
    await group.kill(await group.leader());
    // Two of the three instances have ended beyond 150.
    await countTo(153, 300);
  },
);
