import { messageOf } from "@quorate/core";
import { expect, test } from "vitest";
import { sampled } from "../../../scripts/suite/effort.ts";
import { runPatiently } from "../src/engine/patience.ts";
import { simulateService } from "./services/all.ts";
import { knownCauses } from "./swarm/known-causes.ts";
import { causesOf } from "./swarm/sort.ts";

const passes =
  "The seed passes. If its cause is mended, remove the entry. Otherwise, list a seed that still shows it.";

const cases = knownCauses.flatMap((known) =>
  known.seeds.map((seed) => [seed, known.service, known] as const),
);

test.for(cases)(
  "seed %d of %s meets its known cause, and no other",
  async ([seed, service, known]) => {
    const report = await simulateService(service, seed).then(() => passes, messageOf);
    const [line = ""] = report.split("\n");
    const ofService = knownCauses.filter((one) => one.service === service);
    const met = causesOf({ seed, line, report: () => report }, ofService);
    expect(
      met.map(({ cause }) => cause),
      line,
    ).toEqual([known.cause]);
  },
);

test.for(sampled(knownCauses, 3, 3).map(({ service, seeds: [seed] }) => [seed, service] as const))(
  "seed %d of %s stays safe if it goes on past its known cause",
  async ([seed, service]) => {
    const { missed, failure } = await runPatiently(() => simulateService(service, seed));
    expect(missed).toBeDefined();
    expect(failure?.message ?? "liveness: ").toMatch(
      /^(seed \d+: WholeLivenessFailure: )?liveness: /,
    );
  },
);

test("a member that closes during a read of a range leaves no timer", async () => {
  expect(await simulateService("store", 644_565_012_362)).toBeDefined();
});
