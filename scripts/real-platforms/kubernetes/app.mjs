// The application in the image. It starts and shuts down as the guide to deploying says.
import { createServer } from "node:http";
import { readFileSync } from "node:fs";
import { defaultStore, schedule } from "quorate";

const namespace = readFileSync("/var/run/secrets/kubernetes.io/serviceaccount/namespace", "utf8");
// The check listens at this address, inside the cluster's own network.
const report = (what, value) => fetch(`http://10.77.0.1:9100/${namespace}/${what}/${value}`);
const job = schedule("*/2 * * * * *", "report", ({ slot }) => report("slot", slot));
const store = await defaultStore();
let lastDrawAt = -Infinity;

/** Draws the next number of a counter. A second holder of the lock would draw the same number. */
async function draw(counter, id) {
  lastDrawAt = performance.now();
  const number = await store.withLock(counter, async ({ key }) => {
    const next = ((await store.get(`counters/${counter}`))?.value ?? 0) + 1;
    const { succeeded } = await store.transaction({
      if: [{ key, exists: true }],
      // oxlint-disable-next-line unicorn/no-thenable -- This is the form of a transaction.
      then: [{ put: `counters/${counter}`, value: next }],
    });
    if (!succeeded) throw new Error("the lock was lost");
    return `${counter}/${next}`;
  });
  await store.put(`drawn/${id}`, number);
  return number;
}

async function drawn() {
  const numbers = {};
  for await (const { key, value } of store.list("drawn/")) numbers[key.slice(6)] = value;
  return JSON.stringify(numbers);
}

const routes = { "": () => "ok", draw, drawn };
async function answer(request, response) {
  const [, route, ...args] = request.url.split("/");
  try {
    response.end(await routes[route](...args));
  } catch (error) {
    response.writeHead(503).end(error.code ?? error.message);
  }
}
const server = createServer((request, response) => void answer(request, response)).listen(3000);

async function shutDown() {
  const requestsFinished = new Promise((resolve) => server.close(resolve));
  const quietMs = performance.now() - lastDrawAt;
  await Promise.all([requestsFinished, job.stop(), report("quiet", quietMs)]);
  await store.close();
}
process.once("SIGTERM", () => void shutDown());
