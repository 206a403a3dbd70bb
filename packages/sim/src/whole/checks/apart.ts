import { isMember, membersOf } from "@quorate/core";
import { Violation } from "../../checking/checker.ts";
import type { WholeWorld } from "../world/world.ts";

/** A node that is apart from the others must keep its data, and never have them in its group. */
export function checkApart<Query, Answer>({ hosts, otherLog }: WholeWorld<Query, Answer>): void {
  for (const { id, damage, replica } of hosts) {
    if (damage !== "apart" || replica === undefined) continue;
    const { confState, last } = replica.status();
    const isAlone = isMember(confState, id) && membersOf(confState).length === 1;
    if (isAlone && last.index >= (otherLog.commands.at(-1)?.index ?? 0)) continue;
    throw new Violation("contract", `node ${id} had a group of its own, and lost it to another`);
  }
}
