import { expect, test } from "vitest";
import { Cluster, type ClusterNode } from "../cluster.ts";
import { connected } from "../../../server/test/served-store.ts";
import { until } from "../../../node/test/until.ts";

test("a watch has every change once, through kill -9 and SIGSTOP of its servers", async () => {
  const cluster = await Cluster.start(3);
  await cluster.settled();
  const store = await connected(cluster.endpoints, { silenceMs: 600, timeoutMs: 60_000 });
  const watch = store.watch<number>("n");
  const seen: number[] = [];
  const reading = (async () => {
    for await (const change of watch) if (change.kind === "put") seen.push(change.value);
  })();
  const written: number[] = [];
  const write = async (): Promise<void> => {
    for (let count = 0; count < 40; count++) await store.put("n", written.push(written.length + 1));
  };
  await write();

  for (const signal of ["SIGKILL", "SIGSTOP"] as const) {
    let server: ClusterNode | undefined;
    await until("a node serves the watch", async () => {
      const statuses = await Promise.all(cluster.nodes.map((node) => node.status()));
      server = cluster.nodes.find((_, at) => statuses[at]?.store?.watchCount === 1);
      return server !== undefined;
    });
    const writing = write();
    await store.get("n");
    server?.process.signal(signal);
    await writing;
    await until("the watch has caught up", () => seen.length >= written.length);
    await server?.kill();
    if (signal === "SIGKILL") {
      server?.start();
      await cluster.settled();
    }
  }
  watch.close();
  await reading;
  expect(seen).toEqual(written);
});
