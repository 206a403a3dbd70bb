// A service of three workers, whose primary serves the metrics of all, as the guide on monitoring says.
import cluster from "node:cluster";
import { createServer } from "node:http";
import { ClusterRegistry, register } from "@prometheus-io/client";
import { defaultStore, metricsOf } from "quorate";

const aggregator = new ClusterRegistry();
if (cluster.isPrimary) {
  for (let count = 0; count < 3; count++) cluster.fork();
  createServer((_, response) => {
    aggregator.clusterMetrics().then(
      (text) => response.writeHead(200, { "content-type": aggregator.contentType }).end(text),
      () => response.writeHead(503).end(),
    );
  }).listen(Number(process.env.PORT), "127.0.0.1");
} else {
  const store = await defaultStore();
  metricsOf(store, { registry: register });
  await store.put(`worker/${process.pid}`, 1);
  await store.rateLimit("used", { limit: 1, windowMs: 3_600_000 });
  console.log("wrote");
}
