// The hooks for React, on a server and in Chromium, with members in real processes and default options.
import { once } from "node:events";
import { createServer } from "node:http";
import { chromium, type Page } from "playwright-core";
import { connect } from "quorate/connect";
import { freePorts } from "quorate/testing";
import { createElement } from "react";
import { renderToString } from "react-dom/server";
import { build } from "rolldown";
import { expect, onTestFinished, test, vi } from "vitest";
import { until } from "../../../packages/node/test/until.ts";
import { chromiumOptions } from "../../chromium.ts";
import { testProcesses } from "../../processes/of-test.ts";
import type { tracker } from "./tracker/definition.ts";
import { Issues } from "./tracker/issues.ts";

/** Hydrates what the server has rendered. Headless Chromium hides no tab, so the page can pretend to be hidden. */
const entry = `
  import { connect } from "quorate/connect";
  import { createElement, StrictMode } from "react";
  import { hydrateRoot } from "react-dom/client";
  import { Issues } from "./tracker/issues.ts";
  const asked = new URL(location.href).searchParams;
  window.setHidden = (value) => {
    Object.defineProperty(document, "hidden", { value, configurable: true });
    document.dispatchEvent(new Event("visibilitychange"));
  };
  setHidden(asked.has("hidden"));
  window.logIn = (token) => (window.client = connect(asked.getAll("url"), { token, timeoutMs: 60_000 }));
  logIn("first");
  const tree = (prefix) => createElement(StrictMode, null, createElement(Issues, { client, prefix }));
  const root = hydrateRoot(document.querySelector("main"), tree("a"));
  window.render = (prefix) => root.render(tree(prefix));`;

/** With the build of React for development, since only that has Strict Mode. */
async function script(): Promise<string> {
  const input = `${import.meta.dirname}/page.js`;
  const { output } = await build({
    input,
    write: false,
    transform: { define: { "process.env.NODE_ENV": '"development"' } },
    plugins: [
      {
        name: "entry",
        resolveId: (id) => (id === input ? id : null),
        load: (id) => (id === input ? entry : null),
      },
    ],
  });
  return output[0].code;
}

function rendered(send: typeof fetch = fetch): string {
  const client = connect<typeof tracker>("http://127.0.0.1/tracker", { fetch: send });
  return renderToString(createElement(Issues, { client, prefix: "a" }));
}

async function shows(page: Page, text: string): Promise<void> {
  await page.getByText(text, { exact: true }).waitFor({ state: "attached", timeout: 120_000 });
}

test("a server renders the first snapshot, and sends nothing", async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const send = vi.fn<typeof fetch>();
  expect(rendered(send)).toBe("<p>loading stale online</p>");
  await vi.advanceTimersByTimeAsync(1000);
  expect(send).not.toHaveBeenCalled();
});

test("a page stays current through a killed leader, eight tabs and an expired token", async () => {
  const processes = testProcesses();
  const [[pagePort, ...ports], cwd] = [await freePorts(7), processes.directory()];
  const origin = `http://127.0.0.1:${pagePort}`;
  const cluster = ports.slice(3).map((port) => `127.0.0.1:${port}`);
  const members = new Map(
    ports.slice(0, 3).map((port, at) => {
      const args = [new URL("tracker/member.ts", import.meta.url), `${at + 1}`, `${port}`];
      const member = processes.node([...args, ...cluster], { cwd, env: { ORIGIN: origin } });
      return [`http://127.0.0.1:${port}`, member];
    }),
  );
  const html = `<link rel="icon" href="data:,"><main>${rendered()}</main><script type="module" src="/page.js"></script>`;
  const code = await script();
  const pages = createServer(({ url }, response) => {
    const [type, body] = url === "/page.js" ? ["javascript", code] : ["html", html];
    response.writeHead(200, { "content-type": `text/${type}; charset=utf-8` }).end(body);
  });
  await once(pages.listen(pagePort, "127.0.0.1"), "listening");
  const browser = await chromium.launch(await chromiumOptions());
  onTestFinished(() => browser.close().then(() => void pages.close()));
  await Promise.all(members.values().map((member) => member.printed(/listening/)));
  const writer = connect<typeof tracker>([...members.keys()], { timeoutMs: 60_000 });
  await writer.add("a1");

  // The tabs of one context share their connections.
  const context = await browser.newContext();
  const problems: string[] = [];
  context.on("weberror", (error) => problems.push(error.error().message));
  context.on("console", (message) => {
    const text = message.text();
    if (message.type() === "error" && !text.includes("Failed to load")) problems.push(text);
  });
  async function openTab(urls: Iterable<string>, more = ""): Promise<Page> {
    const tab = await context.newPage();
    await tab.goto(`${origin}/?${Array.from(urls, (url) => `url=${url}`).join("&")}${more}`);
    return tab;
  }

  const page = await openTab(members.keys());
  await shows(page, "a1 current online");
  await writer.add("b1");
  await page.evaluate('render("b")');
  await shows(page, "b1 current online");
  // If an equal filter started the query anew, the render for each answer would do so again, without end.
  await page.evaluate('render("a")');
  await shows(page, "a1 current online");

  let leader = "";
  await until("a member leads", async () => {
    for (const url of members.keys()) {
      if ((await (await fetch(`${url}/role`)).text()) === "leader") leader = url;
    }
    return leader !== "";
  });
  const bound = await openTab([leader]);
  await shows(bound, "a1 current online");
  await members.get(leader)?.kill();
  members.delete(leader);
  await writer.add("a2");
  await shows(page, "a1,a2 current online");
  await shows(bound, "a1 stale offline");
  await Promise.all([bound.close(), page.evaluate("setHidden(true)")]);

  const [url = ""] = members.keys();
  const tabs: Page[] = [];
  for (let count = 0; count < 8; count++) tabs.push(await openTab([url], "&hidden"));
  const titles = ["a1", "a2"];
  for (const tab of [...tabs, ...tabs.slice(0, 1)]) {
    await tab.evaluate("setHidden(false)");
    await shows(tab, `${titles.join()} current online`);
    titles.push(`a${titles.length + 1}`);
    expect(await tab.evaluate(`client.add("${titles.at(-1)}")`)).toBe(titles.length + 1);
    await shows(tab, `${titles.join()} current online`);
    await tab.evaluate("setHidden(true)");
    await shows(tab, `${titles.join()} stale offline`);
  }

  await page.evaluate("setHidden(false)");
  await shows(page, `${titles.join()} current online`);
  for (const each of members.keys()) await fetch(`${each}/expired/first`, { method: "PUT" });
  // The stream is renewed within 30 seconds, and then meets the middleware.
  await shows(page, `${titles.join()} stale offline unauthenticated`);
  await page.evaluate('logIn("second"), render("a")');
  await shows(page, `${titles.join()} current online`);
  expect(problems).toEqual([]);
});
