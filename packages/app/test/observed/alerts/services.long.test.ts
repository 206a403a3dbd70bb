// The troubles that need real sockets, or the jobs of an application.
import { once } from "node:events";
import { connect } from "node:net";
import type { Store } from "@quorate/coordinate";
import { freePorts } from "@quorate/node";
import { createHttpServer, NodeMetrics } from "@quorate/server";
import { onTestFinished } from "vitest";
import { newText } from "../../../../forming/test/world.ts";
import { Authority } from "../../../../node/test/certificates.ts";
import { temporaryDirectory } from "../../../../node/test/processes.ts";
import { until } from "../../../../node/test/until.ts";
import { metricsOf, startReplica } from "../../../src/index.ts";
import { testGroup } from "../../../src/testing.ts";
import { member, never, runJob } from "../stores.ts";
import { calm, day, fires, hour, minute, watch, watchNode } from "./fires.ts";
import type { Scraper } from "./scraper.ts";

fires(["CertificateExpires"], "a week before it does", "hosts", async (scraper) => {
  const authority = await Authority.create();
  const notAfter = new Date(Date.now() + (7 * day + hour) * 1000);
  const replica = await startReplica({
    id: 1,
    clusterId: "test",
    cluster: new Map([[1, `127.0.0.1:${(await freePorts(1)).join()}`]]),
    dataDir: await temporaryDirectory(),
    stateMachine: newText(),
    tls: { ca: authority.ca, ...(await authority.node(1, { notAfter })) },
    onError() {},
  });
  onTestFinished(() => replica.close());
  await replica.propose("a");
  scraper.startsAt = Date.now() / 1000;
  watch(scraper, 1, replica);
  await calm(scraper);
  scraper.stay(hour);
});

fires(["ClientsTurnedAway"], "at the first one", "instances", async (scraper) => {
  const { replica, raw } = await member();
  await replica.snapshot();
  const metrics = watchNode(scraper, 1, new NodeMetrics());
  metrics.watch(replica);
  const http = createHttpServer(replica, {
    store: raw,
    connectionCountMax: 1,
    onRefusedClient: (refused) => metrics.countRefusedClient(refused),
  });
  onTestFinished(() => http.close());
  const port = await http.listen("127.0.0.1", 0);
  await calm(scraper);
  const first = connect(port, "127.0.0.1");
  first.write("GET /healthz HTTP/1.1\r\nHost: localhost\r\n\r\n");
  await once(first, "data");
  await once(connect(port, "127.0.0.1").resume(), "close");
  first.destroy();
  await scraper.scrape();
});

/** Scrapes as soon as the scan of jobs, whose result is cached for a second, has a finding with `code`. */
async function scrapeFinding(scraper: Scraper, store: Store, code: string): Promise<void> {
  const line = `quorate_job_findings{code="${code}"} 1`;
  await until(line, async () => (await metricsOf(store).text()).includes(line));
  await scraper.scrape();
}

async function withJob(scraper: Scraper): Promise<Store> {
  const store = await member({ onError() {} });
  store.schedule(never, "report", () => Promise.reject(new Error("a bug")));
  await until("the job is known", async () => (await store.job("report")) !== undefined);
  watch(scraper, 1, store);
  await calm(scraper);
  return store;
}

fires(["JobInTrouble"], "when it throws", "instances", async (scraper) => {
  const store = await withJob(scraper);
  await runJob(store, "report");
  await scrapeFinding(scraper, store, "job_failing");
  scraper.stay(5 * minute);
});

fires(["JobPaused"], "after a day", "instances", async (scraper) => {
  scraper.interval = 4 * minute;
  const store = await withJob(scraper);
  await store.pauseJob("report");
  await scrapeFinding(scraper, store, "job_paused");
  scraper.stay(hour);
  scraper.expectFiring();
  scraper.stay(day);
});

for (const [cron, runHours, isBroken] of [
  ["0 3 1 * *", 3, true],
  ["0 3 1 * *", 3, false],
  ["*/10 * * * *", 0, true],
  ["*/10 * * * *", 0, false],
] as const) {
  const when = `after a deploy, if the job of ${cron} ${isBroken ? "fails" : "works"}`;
  fires(isBroken ? ["JobHasNotSucceeded"] : [], when, "instances", async (scraper) => {
    const lastSlot = runHours > 0 ? Date.UTC(2030, 0, 1, 3) : Date.UTC(2030, 1, 1, 2, 50);
    const group = await testGroup({ instances: 1, now: lastSlot - 60_000, onError() {} });
    onTestFinished(() => group.close());
    const [store] = group.stores;
    const work = () => group.sleep(runHours * hour * 1000);
    store.schedule(cron, "report", work);
    await group.advance(Date.UTC(2030, 1, 1, 2, 55) - group.now);

    await group.restart(0);
    store.schedule(cron, "report", isBroken ? () => Promise.reject(new Error("a bug")) : work);
    watch(scraper, 1, store);
    [scraper.interval, scraper.startsAt] = [4 * minute, group.now / 1000];
    await scraper.scrape();
    await scraper.follow((runHours + 1) * hour, (ms) => group.advance(ms));
    scraper.expectFiring();
    await scraper.follow(15 * minute, (ms) => group.advance(ms));
  });
}
