import { setTimeout as delay } from "node:timers/promises";
import { afterEach, expect, test } from "vitest";
import { taken } from "../../app/test/store-suite/check.ts";
import { until } from "../../node/test/until.ts";
import { connected, served } from "../../server/test/served-store.ts";
import { Balancer } from "./balancer.ts";
import { cleanUp, deadEnd } from "./client-fixture.ts";

afterEach(cleanUp);

test("300 renewals, a write and a watch need few connections when every answer takes 1.1 s", async () => {
  const balancer = await Balancer.before(await served());
  const store = await connected([balancer.url]);
  const ids = Array.from({ length: 300 }, (_, at) => (at + 1).toString(16).padStart(16, "0"));
  await Promise.all(ids.map((id) => store.raw.grant(id, 600_000)));
  balancer.delayMs = 1100;
  const watch = store.watch("a");
  const renewals = ids.map(async (id, at) => store.raw.renew(await delay(2 * at, id)));
  await store.put("a", 1);
  expect(await taken(watch, 1)).toMatchObject([{ value: 1 }]);
  expect(new Set(await Promise.all(renewals))).toEqual(new Set([600_000]));
  expect(balancer.connectionCountPeak).toBeLessThanOrEqual(45);
});

test("a watch that reaches no node says so", async () => {
  const [url, errors] = [await deadEnd(), [] as Error[]];
  const store = await connected([url], {
    timeoutMs: 600_000,
    onError: (error) => errors.push(error),
  });
  store.watch("a");
  await until("it has said so", () => errors.length > 0);
  expect(errors.map(({ message }) => message)).toEqual([
    expect.stringMatching(`${url}: .*ECONNREFUSED`),
  ]);
});
