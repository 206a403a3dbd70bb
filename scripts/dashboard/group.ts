import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { type Browser, chromium } from "playwright-core";
import { chromiumOptions } from "../chromium.ts";
import { root } from "../tree.ts";

/** A running node. */
export interface Served {
  readonly url: string;
  readonly process: ChildProcess;
}

/**
 * Runs `work` with a browser and a new group of `count` nodes that is ready, and then ends all of them. With
 * `zones`, the group forms itself, and its instances take these in turn.
 */
export async function withGroup(
  count: number,
  work: (browser: Browser, nodes: readonly Served[]) => Promise<void>,
  zones: readonly string[] = [],
): Promise<void> {
  const folder = mkdtempSync(join(tmpdir(), "quorate-dashboard-"));
  const addresses = await freeAddresses(2 * count);
  const cluster = addresses.slice(count).map((address, offset) => `${offset + 1}=${address}`);
  const start = (http: string, offset: number): Served => {
    const id = String(offset + 1);
    const zone = zones[offset % zones.length];
    const options =
      zone === undefined
        ? { id, cluster: cluster.join(), http, "data-dir": join(folder, id) }
        : { discover: "local", zone, host: `app-${id}`, http, "data-dir": folder };
    const words = Object.entries(options).flatMap(([name, value]) => [`--${name}`, value]);
    const args = [join(root, "bin/quorate.js"), "serve", ...words];
    return { url: `http://${http}/`, process: spawn(process.execPath, args, { stdio: "ignore" }) };
  };
  const nodes: Served[] = [];
  const ends: Promise<unknown>[] = [];
  try {
    for (const [offset, http] of addresses.slice(0, count).entries()) {
      const node = start(http, offset);
      nodes.push(node);
      ends.push(once(node.process, "exit"));
      // So that ids follow the names of the hosts.
      if (zones.length > 0) await untilReady(node.url);
    }
    for (const { url } of nodes) await untilReady(url);
    const browser = await chromium.launch(await chromiumOptions());
    try {
      await work(browser, nodes);
    } finally {
      await browser.close();
    }
  } finally {
    for (const node of nodes) node.process.kill("SIGKILL");
    await Promise.all(ends);
    rmSync(folder, { recursive: true });
  }
}

async function untilReady(url: string): Promise<void> {
  const signal = AbortSignal.timeout(60_000);
  while ((await fetch(`${url}readyz`, { signal }).catch(() => undefined))?.ok !== true) {
    await delay(100, undefined, { signal });
  }
}

/** Addresses of this machine at which nothing listens. */
export async function freeAddresses(count: number): Promise<string[]> {
  const servers = Array.from({ length: count }, () => createServer().listen(0, "127.0.0.1"));
  await Promise.all(servers.map((server) => once(server, "listening")));
  return servers.map((server) => {
    const address = server.address();
    server.close();
    return `127.0.0.1:${typeof address === "object" ? (address?.port ?? 0) : 0}`;
  });
}
