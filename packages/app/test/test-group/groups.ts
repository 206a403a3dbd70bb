import type { Store } from "@quorate/coordinate";
import { expect, onTestFinished } from "vitest";
import type { TestGroup } from "../../src/test-group/api.ts";
import { testGroup } from "../../src/test-group/test-group.ts";
import type { TestGroupOptions } from "../../src/test-group/options.ts";

/** In milliseconds. */
export const second = 1000;
export const minute = 60_000;
export const hour = 3_600_000;
export const day = 86_400_000;
/** When a group starts by default. */
export const start: number = Date.parse("2030-01-01T00:00:00Z");
/** Work that never ends. */
export const forever = (): Promise<never> => new Promise(() => {});

interface Opened extends Record<"a" | "b" | "c", Store> {
  readonly group: TestGroup;
  readonly told: string[];
}

/** Unless a test takes them from `told`, warnings fail it. No machine is too slow for its work. */
export async function open(options: TestGroupOptions = {}): Promise<Opened> {
  const told: string[] = [];
  const onError = (error: Error): unknown => told.push(error.message);
  const group = await testGroup({ onError, workWaitMs: 500_000, ...options });
  onTestFinished(async () => {
    await group.close();
    expect(told).toEqual([]);
  });
  const [a, b, c] = group.stores;
  return { group, told, a, b, c };
}

type Run = Record<"by" | "slot" | "time", number>;

/** Schedules a job on all instances, and returns where, for which slot and when it ran. */
export function everywhere(
  group: TestGroup,
  cron: string,
  work: () => unknown = () => {},
  options: Parameters<Store["schedule"]>[3] = {},
): Run[] {
  const runs: Run[] = [];
  for (const [by, store] of group.stores.entries()) {
    store.schedule(
      cron,
      "job",
      ({ slot }) => {
        runs.push({ by, slot: slot - start, time: group.now - start });
        return work();
      },
      options,
    );
  }
  return runs;
}
