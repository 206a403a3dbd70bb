import { expect, onTestFinished, test, vi } from "vitest";
import { admitGroup } from "./admit-group.ts";
import { carriedLoad } from "./carried-load.ts";

vi.mock("./carried-load.ts");
vi.mock("node:timers/promises", () => ({ setTimeout: () => new Promise(setImmediate) }));

test("a group beyond the second waits until the machine carries it, or another has ended", async (context) => {
  const ends: (() => void)[] = [];
  onTestFinished(() => ends.forEach((end) => end()));
  const admit = (): Promise<void> =>
    admitGroup({
      signal: context.signal,
      onTestFinished: (end) => ends.push(() => void end(context)),
    });
  const measure = vi.mocked(carriedLoad).mockResolvedValue(2);
  const admittedAfterLooks = async (): Promise<number> => {
    const count = measure.mock.calls.length;
    await vi.waitUntil(() => measure.mock.calls.length > count + 5, { timeout: 60_000 });
    return ends.length;
  };

  const [, , third, fourth] = [admit(), admit(), admit(), admit()];
  expect(await admittedAfterLooks()).toBe(2);
  measure.mockResolvedValue(3);
  await third;
  expect(await admittedAfterLooks()).toBe(3);
  ends.shift()?.();
  await fourth;
});
