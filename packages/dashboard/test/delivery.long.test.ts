import { once } from "node:events";
import { readFile } from "node:fs/promises";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { extname, join } from "node:path";
import type { Page, Request } from "playwright-core";
import { expect, onTestFinished, test } from "vitest";
import { Cluster } from "../../cli/test/cluster.ts";
import { run } from "../../cli/test/command-process.ts";
import { SecretFiles } from "../../node/test/secret-files.ts";
import { watchedPage } from "./browser.ts";

/** Waits until the page draws a group, for which it must have loaded all that it needs. */
async function showsGroup(page: Page): Promise<void> {
  await page.locator("main svg").first().waitFor();
  await page
    .locator("main")
    .getByText(/\bleader\b/i)
    .first()
    .waitFor({ state: "attached" });
}

test("the first load of a simulated or a live group takes at most 220 kB", async () => {
  const { url } = await (await Cluster.start(1)).leader();
  for (const view of ["#nodes=5", "#live"]) {
    const { page, faults } = await watchedPage(url);
    const requests: Request[] = [];
    page.context().on("request", (request) => requests.push(request));
    await page.goto(`${url}/${view}`);
    await showsGroup(page);
    // The code of the charts comes last.
    if (view === "#live") await page.locator("main canvas").first().waitFor({ state: "attached" });
    const files = requests.map((each) => each.url()).filter((each) => !each.includes("/v1/"));
    expect(files.some((each) => each.includes("/assets/dashboard-worker"))).toBe(view !== "#live");
    // Without TLS, browsers accept brotli only from their own machine.
    for (const encoding of ["br", "gzip"]) {
      let bytes = 0;
      for (const file of new Set(files)) {
        const init = { method: "HEAD", headers: { "accept-encoding": encoding } };
        const { headers } = await fetch(file, init);
        bytes += Number(headers.get("content-length")) + [...headers].join("\r\n").length;
      }
      expect(bytes, `${view} as ${encoding}`).toBeLessThanOrEqual(220_000);
    }
    expect(faults).toEqual([]);
    await page.close();
  }
});

test("the static files work below a path of a server that knows nothing of them", async () => {
  const root = (await SecretFiles.create()).path("site");
  expect((await run(["dashboard", "--out", join(root, "some/where")])).exit.status).toBe(0);
  const types: Record<string, string> = {
    ".html": "text/html",
    ".js": "text/javascript",
    ".css": "text/css",
    ".svg": "image/svg+xml",
  };
  const server = createServer(({ url = "" }, response) => {
    const path = join(root, url.replace(/\/$/, "/index.html"));
    readFile(path).then(
      (bytes) => response.setHeader("content-type", types[extname(path)] ?? "").end(bytes),
      () => response.writeHead(404).end(),
    );
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void server.close());
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/some/where/`;
  const { page, faults } = await watchedPage(url);
  await page.goto(`${url}#nodes=5`);
  await showsGroup(page);
  expect(faults).toEqual([]);
});

test("a stored value is not run as a script, a worker or a page of its node", async () => {
  const { url } = await (await Cluster.start(1)).leader();
  for (const [key, type, body] of [
    ["a.js", "text/javascript", "postMessage('ran')"],
    ["a.html", "text/html", "<!doctype html><h1>shown</h1>"],
  ] as const) {
    const headers = { "content-type": type };
    const { status } = await fetch(`${url}/v1/kv/${key}`, { method: "PUT", headers, body });
    expect(status).toBe(200);
  }
  const { page } = await watchedPage(url);
  await page.goto(url);
  const outcomes = await page.evaluate(() => {
    const script = Object.assign(document.createElement("script"), { src: "v1/kv/a.js" });
    const targets = [document.head.appendChild(script), new Worker("v1/kv/a.js")];
    const first = (target: EventTarget): Promise<string> =>
      new Promise((resolve) => {
        for (const type of ["load", "message", "error"]) {
          target.addEventListener(type, () => resolve(type));
        }
      });
    return Promise.all(targets.map(first));
  });
  expect(outcomes).toEqual(["error", "error"]);
  await expect(page.goto(`${url}/v1/kv/a.html`)).rejects.toThrow("Download is starting");
});
