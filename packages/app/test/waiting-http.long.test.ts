// What QUORATE_HTTP answers in real processes whose store has yet to open.
import { once } from "node:events";
import { readFile, writeFile } from "node:fs/promises";
import { createServer } from "node:net";
import { join } from "node:path";
import { at } from "@quorate/core";
import { freePorts } from "@quorate/node";
import { describe, test, type TestContext } from "vitest";
import { until } from "../../node/test/until.ts";
import { allReady, newMachine } from "./instances.ts";

const token = "a-token-that-may-write";
const patienceMs = 180_000;

/** Three instances that can be started, of which the first has QUORATE_HTTP. */
async function newGroup(context: TestContext, QUORATE_THREAD: string) {
  const { start, directory } = await newMachine(context);
  await writeFile(join(directory, "tokens"), `${token}\n`);
  const [port = 0, ...ports] = await freePorts(4);
  const addresses = ports.map((own) => `127.0.0.1:${own}`);
  const run = (place: number, ...words: string[]) =>
    start(
      {
        QUORATE_DISCOVER: addresses.join(),
        QUORATE_LISTEN: at(addresses, place),
        QUORATE_DATA_DIR: `data-${place}`,
        QUORATE_INSECURE: "1",
        QUORATE_THREAD,
        ...(place === 0 && { QUORATE_HTTP: `127.0.0.1:${port}`, QUORATE_TOKEN_FILE: "tokens" }),
      },
      ...words,
    );
  /** The status and the body of the answer, or "refused". */
  const get = async (path: string, bearer?: string): Promise<string> => {
    const headers = { connection: "close", ...(bearer && { authorization: `Bearer ${bearer}` }) };
    const answer = await fetch(`http://127.0.0.1:${port}${path}`, { headers }).catch(() => {});
    return answer === undefined ? "refused" : `${answer.status} ${await answer.text()}`;
  };
  const answers = (path: string, pattern: RegExp): Promise<void> =>
    until(`${path}: ${pattern}`, async () => pattern.test(await get(path, token)), patienceMs);
  return { run, get, answers, port };
}

describe.concurrent.for(["1", "0"])("QUORATE_HTTP (thread: %s)", { timeout: 360_000 }, (thread) => {
  test("answers after a restart during an outage, and serves data once the group is back", async (context) => {
    const { expect } = context;
    const { run, get, answers } = await newGroup(context, thread);
    const apps = await allReady([0, 1, 2].map((place) => run(place)));
    await at(apps, 0).ask("put a");
    await Promise.all(apps.map((app) => app.seesVoters(3)));
    await Promise.all(apps.map((app) => app.process.kill()));

    const waiting = run(0);
    await answers("/readyz", /^503 .*"waitsFor":"(?!it is starting)/);
    expect(await get("/healthz")).toMatch(/^200 /);
    expect(await get("/readyz")).toMatch(/^503 .*"waitsFor":/);
    expect(await get("/metrics", token)).toMatch(/^200 [^]*^quorate_leader 0$/m);
    const key = "/v1/kv/a?consistency=local";
    for (const path of ["/metrics", key]) {
      expect(await get(path)).toMatch(/^401 /);
      expect(await get(path, "a-token-of-somebody-else")).toMatch(/^401 /);
    }
    for (const path of [key, "/readyz?consistency=local", "/v1/snapshot"]) {
      expect(await get(path, token)).toMatch(/^503 .*"waitsFor":/);
    }
    expect(waiting.process.stdout).not.toMatch(/^ready$/m);

    await allReady([waiting, run(1), run(2)]);
    await answers("/readyz", /^200 /);
    await answers(key, /^200 .*value/);
    await answers("/metrics", /^quorate_leader [1-9][^]*^quorate_store_keys [1-9]/m);
  });

  test("takes the port when its predecessor frees it, and releases it if the start is aborted", async (context) => {
    const { run, answers, port } = await newGroup(context, thread);
    const predecessor = createServer((socket) => socket.destroy()).listen(port, "127.0.0.1");
    context.onTestFinished(() => void predecessor.close());
    await once(predecessor, "listening");
    const app = run(0, "handler", "warnings");
    await app.says(/^warned /m);
    predecessor.close();
    await answers("/healthz", /^200 /);
    // The program only prints the error, so a port that stayed open would keep its process alive.
    context.expect(await app.process.stop("SIGTERM")).toMatchObject({ status: 1 });
    context.expect(app.process.stdout).toMatch(/closed: /);
  });

  test("answers while a fixed member waits for others to repair its log", async (context) => {
    const { start, directory } = await newMachine(context);
    const [own, other, QUORATE_HTTP] = (await freePorts(3)).map((port) => `127.0.0.1:${port}`);
    const variables = { QUORATE_ID: "1", QUORATE_HTTP, QUORATE_THREAD: thread };
    const first = await start({ ...variables, QUORATE_CLUSTER: own }).ready();
    for (const key of ["precious", "later"]) await first.ask(`put ${key}`);
    await first.process.kill();
    const path = join(directory, "quorate-data", "1", "0000000000000001.wal");
    const bytes = await readFile(path);
    await writeFile(path, bytes.fill(0, bytes.indexOf("precious"), bytes.indexOf("precious") + 1));

    start({ ...variables, QUORATE_CLUSTER: `${own},${other}` });
    const isWaiting = async (): Promise<boolean> => {
      const answer = await fetch(`http://${QUORATE_HTTP}/readyz`).catch(() => {});
      return (await answer?.text())?.includes('"waitsFor":"it is opening its log"') === true;
    };
    await until("it says why it is not ready", isWaiting, patienceMs);
    context.expect((await fetch(`http://${QUORATE_HTTP}/healthz`)).status).toBe(200);
  });
});
