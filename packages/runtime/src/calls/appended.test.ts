// @module-tag long
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { sized } from "../../../../scripts/suite/effort.ts";
import { AppendedProposals } from "./appended.ts";
import { Command, Proposal } from "./proposal.ts";

function proposalAt(index: number): Proposal {
  const ignore = (): void => {};
  const command = new Command(new Uint8Array(0), ignore, ignore, undefined);
  return Object.assign(new Proposal(command, {}, 0, index), { index });
}

test("AppendedProposals gives each command once, from either end, like a plain list", async () => {
  const steps = fc.array(fc.tuple(fc.constantFrom("push", "push", "upTo", "from"), fc.nat(6)), {
    size: "large",
  });
  await fc.assert(
    fc.property(steps, (all) => {
      const appended = new AppendedProposals();
      let model: number[] = [];
      let last = 0;
      for (const [step, distance] of all) {
        if (step === "push") {
          model.push((last += 1 + (distance % 2)));
          appended.push(proposalAt(last));
          continue;
        }
        const edge = step === "upTo" ? (model[0] ?? 0) + distance - 1 : last + 1 - distance;
        const isTaken = (index: number): boolean =>
          step === "upTo" ? index <= edge : index >= edge;
        const taken = step === "upTo" ? appended.takeUpTo(edge) : appended.takeFrom(edge);
        expect(taken.map(({ index }) => index)).toEqual(model.filter(isTaken));
        model = model.filter((index) => !isTaken(index));
      }
    }),
    { numRuns: sized(20, 100) },
  );
});
