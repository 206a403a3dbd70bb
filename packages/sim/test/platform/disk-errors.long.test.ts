// Instances whose processes run out of file descriptors.
import { at } from "@quorate/core";
import { expect, test } from "vitest";
import type { Platform } from "../services/platform/platform.ts";
import type { AppProcess } from "../services/platform/process.ts";
import { performFault } from "../../src/whole/world/perform-fault.ts";
import { followersOf, formed, warningsOf } from "../platforms.ts";

/** Fails `perMille` of the calls of `process` that need a descriptor. */
function starve(platform: Platform, process: AppProcess, forMs: number, perMille: number): void {
  const trap = { kind: "trap", call: "any", skip: 0, trap: "fail", downMs: 0 } as const;
  performFault(platform, { ...trap, node: process.computer.id, forMs, perMille, descriptors: 1 });
}

const joinCountOf = ({ events }: AppProcess): number =>
  events.filter(({ kind }) => kind === "joined").length;

for (const [seed, perMille] of [1000, 300, 200, 100, 50].entries()) {
  test(`a removed instance joins again although ${perMille} in 1000 calls lack a descriptor`, async () => {
    const platform = await formed(4, { seed: seed + 1 });
    const away = at(followersOf(platform), 0);
    const { id } = away.replica ?? expect.unreachable();
    away.pause(120_000);
    await platform.pass(119_000);
    expect(platform.leader.replica?.members.list().members).not.toContainEqual(
      expect.objectContaining({ id }),
    );
    starve(platform, away, 60_000, perMille);
    expect(await platform.pass(180_000, () => joinCountOf(away) === 2)).toBe(true);
    if (perMille === 1000) expect(warningsOf(away)).toContain("after an error of its disk");
    await platform.pass(60_000);
    await platform.heal();
  });
}
