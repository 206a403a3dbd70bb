import { expect, test, vi } from "vitest";
import { needs, runOn } from "./needs.ts";

test("of two tests that run at once, only the one whose system lacks something is left out", async () => {
  const outcomes = (["darwin", "win32"] as const).map(async (system) => {
    const [meta, skip] = [{}, vi.fn<(note: string) => void>()];
    await runOn(system, { task: { meta }, skip }, async () => {
      await Promise.resolve();
      needs("signals");
    });
    return [meta, skip.mock.calls];
  });
  expect(await Promise.all(outcomes)).toEqual([
    [{}, []],
    [{ lacks: "signals" }, [["it needs signals"]]],
  ]);
});
