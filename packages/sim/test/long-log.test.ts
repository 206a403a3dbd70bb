import { expect, test } from "vitest";
import { cluster } from "@quorate/sim";

test("a deposed leader is repaired from a log that is long enough to be packed", () => {
  const group = cluster({ raft: { preVote: false, checkQuorum: false } });
  const write = (id: number, count: number): number => {
    let index = 0;
    for (let each = 0; each < count; each++) index = group.propose(id);
    return index;
  };
  group.elect(1);
  const shared = write(1, 511);
  group.until("all have applied it", () =>
    [1, 2, 3].every((id) => group.node(id).status?.appliedIndex === shared),
  );
  group.partition([1], [2, 3]);
  write(1, 5);
  group.elect(2);
  const last = write(2, 600);
  group.until("a majority has applied it", () => group.node(2).status?.appliedIndex === last);
  group.heal();
  group.until("node 1 has caught up", () => group.node(1).status?.appliedIndex === last);
  expect(group.world.jury.logOf(1).slice(0, last)).toEqual(
    group.world.jury.logOf(2).slice(0, last),
  );
});
