// The example of feature flags, with real processes and default options.
import { once } from "node:events";
import { readFile } from "node:fs/promises";
import { createServer } from "node:http";
import { join } from "node:path";
import { chromium } from "playwright-core";
import { connect } from "quorate/connect";
import { freePorts } from "quorate/testing";
import { expect, onTestFinished, test } from "vitest";
import type { flags } from "../../examples/flags/flags.ts";
import { until } from "../../packages/node/test/until.ts";
import { chromiumOptions } from "../chromium.ts";
import type { Subprocess } from "../processes/group.ts";
import { testProcesses } from "../processes/of-test.ts";
import { needs } from "../suite/needs.ts";
import { root } from "../tree.ts";

const example = join(root, "examples/flags");

async function service(origin = "https://example.com") {
  const processes = testProcesses();
  const [cwd, ports] = [processes.directory(), await freePorts(6)];
  const cluster = ports.slice(3).map((port) => `127.0.0.1:${port}`);
  const members = new Map<number, Subprocess>();
  async function start(id: number): Promise<void> {
    const given = [
      `--id=${id}`,
      `--cluster=${cluster.join()}`,
      `--port=${ports[id - 1]}`,
      `--origin=${origin}`,
    ];
    const env = { ADMIN_TOKEN: "secret" };
    members.set(id, processes.node([join(example, "server.ts"), ...given], { cwd, env }));
    await members.get(id)?.printed(/listens/);
  }
  await Promise.all([1, 2, 3].map(start));
  const urls = ports.slice(0, 3).map((port) => `http://127.0.0.1:${port}`);
  return { processes, members, start, urls };
}

test("clients change and follow the flags while each member is killed, and then deployed anew", async () => {
  needs("signals");
  const { processes, members, start, urls } = await service();
  const admin = connect<typeof flags>(urls, { token: "secret", timeoutMs: 60_000 });
  await admin.set("a", 0);
  const follower = processes.node([join(example, "follow.ts"), ...urls]);
  await follower.firstLine();
  const step = 2 ** -20;
  let [count, isLoaded] = [0, true];
  const callers = Array.from({ length: 8 }, async () => {
    while (isLoaded) await admin.raise("a", step).then(() => count++);
  });
  const seen = (): number[] =>
    Array.from(follower.stdout.matchAll(/"a":(.+)}/g), ([, percent]) => Number(percent) / step);
  for (const signal of ["SIGKILL", "SIGTERM"] as const) {
    for (const id of [1, 2, 3]) {
      const { status } = (await members.get(id)?.stop(signal)) ?? {};
      if (signal === "SIGTERM") expect(status).toBe(0);
      const goal = count + 50;
      await until(`the follower goes on without node ${id}`, () => (seen().at(-1) ?? 0) > goal);
      await start(id);
    }
  }
  isLoaded = false;
  await Promise.all(callers);
  expect((await admin.all()).get("a")).toBe(count * step);
  await until("the follower has the latest answer", () => seen().at(-1) === count);
  expect(seen()).toEqual([...new Set(seen())].toSorted((a, b) => a - b));
});

test("the client runs in a browser, on a page of a listed origin and of no other", async () => {
  const [port] = await freePorts(1);
  const pages = createServer(({ url = "/" }, response) => {
    if (!url.endsWith(".js")) {
      return void response.writeHead(200, { "content-type": "text/html" }).end();
    }
    void readFile(join(root, "dist", url)).then((bytes) =>
      response.writeHead(200, { "content-type": "text/javascript" }).end(bytes),
    );
  });
  await once(pages.listen(port, "127.0.0.1"), "listening");
  const { urls } = await service(`http://127.0.0.1:${port}`);
  const browser = await chromium.launch(await chromiumOptions());
  onTestFinished(() => browser.close().then(() => void pages.close()));
  const program = (timeoutMs: number): string => `(async () => {
    const { connect } = await import("/connect.js");
    const client = connect(${JSON.stringify(urls)}, { token: "secret", timeoutMs: ${timeoutMs} });
    // A browser has six connections for each server.
    const loops = Array.from({ length: 10 }, async () => {
      for await (const all of client.watch().all()) if (all.get("a") === 40) return "seen";
    });
    const raises = Array.from({ length: 20 }, () => client.raise("a", 2));
    return [...new Set(await Promise.all([...loops, Promise.all(raises).then(() => "raised")]))].join();
  })().catch((error) => error.code)`;
  const page = await browser.newPage();
  await page.goto(`http://localhost:${port}/`);
  expect(await page.evaluate(program(1000))).toBe("unavailable");
  await page.goto(`http://127.0.0.1:${port}/`);
  expect(await page.evaluate(program(60_000))).toBe("seen,raised");
});
