// Each shipped alert is tested on the metrics of a group that has its trouble. No other alert may fire.
import type { Store } from "@quorate/coordinate";
import type { Host } from "@quorate/host";
import type { Replica } from "@quorate/runtime";
import type { NodeMetrics } from "@quorate/server";
import { expect, test } from "vitest";
import { needs } from "../../../../../scripts/suite/needs.ts";
import { metricsOf } from "../../../src/index.ts";
import { Scraper, type Section } from "./scraper.ts";

/** Durations in seconds. */
export const minute = 60;
export const hour = 3600;
export const day = 86_400;

/** Defines a test, after whose `trouble` exactly the `alerts` fire. */
export function fires(
  alerts: readonly string[],
  when: string,
  section: Section,
  trouble: (scraper: Scraper) => Promise<void>,
): void {
  test(`${alerts.join(", ") || "nothing"} ${when}`, async () => {
    needs("Linux");
    const scraper = new Scraper();
    await trouble(scraper);
    scraper.expectFiring(...alerts);
    expect(await scraper.objections(section)).toBe("");
  });
}

/** Scrapes `metricsOf` under the label `instance` with the value `name`. */
export function watch(
  scraper: Scraper,
  name: unknown,
  measured: Store | Replica<never, unknown> | Host,
): void {
  const metrics = metricsOf(measured);
  scraper.targets.set(String(name), () => metrics.text());
}

/** Scrapes what a server would show. */
export function watchNode(scraper: Scraper, name: unknown, metrics: NodeMetrics): NodeMetrics {
  scraper.targets.set(String(name), async () => (await metrics.text()).text);
  return metrics;
}

/** Scrapes a healthy group for a quarter of an hour. */
export async function calm(scraper: Scraper): Promise<void> {
  await scraper.scrape();
  scraper.stay(16 * minute);
  scraper.expectFiring();
}

/** Lets a trouble develop for half a minute, and then last for `seconds`. */
export async function lasting(
  scraper: Scraper,
  group: { run(ms: number, stepMs: number): Promise<void> },
  seconds: number,
): Promise<void> {
  await scraper.follow(30, (ms) => group.run(ms, 100));
  scraper.stay(seconds);
}
