import assert from "node:assert/strict";
import { once } from "node:events";
import { readFile } from "node:fs/promises";
import { createServer, type Server } from "node:http";
import { join } from "node:path";
import { chromium } from "playwright-core";
import { build } from "rolldown";
import { specifierOf, stemOf, subpaths } from "../bundle/subpaths.ts";
import { chromiumOptions } from "../chromium.ts";

/**
 * Runs the anywhere.mjs of the project in `folder` in Chromium twice: bundled, and as it is, with an import
 * map. Resolves with the first line that each has printed.
 */
export async function linesInBrowser(
  folder: string,
  timeoutMs: number,
): Promise<readonly string[]> {
  const scripts = [await browserScript(folder), 'import("/anywhere.mjs").catch(console.log)'];
  const server = serverOf(folder);
  const browser = await chromium.launch(await chromiumOptions());
  try {
    await once(server.listen(0, "127.0.0.1"), "listening");
    const address = server.address();
    assert(typeof address === "object" && address !== null);
    const lines: string[] = [];
    for (const content of scripts) {
      const page = await browser.newPage();
      await page.goto(`http://127.0.0.1:${address.port}/`);
      const [said] = await Promise.all([
        page.waitForEvent("console", { timeout: timeoutMs }),
        page.addScriptTag({ content }),
      ]);
      lines.push(said.text());
    }
    return lines;
  } finally {
    await browser.close();
    server.close();
  }
}

/** Serves the scripts in `folder`, and an empty page whose import map leads to the installed package. */
function serverOf(folder: string): Server {
  const imports = Object.fromEntries(
    subpaths.map((each) => [specifierOf(each), `/node_modules/quorate/dist/${stemOf(each)}.js`]),
  );
  // Without an icon, the browser would ask for one and print that it is missing.
  const page = `<link rel="icon" href="data:,">
    <script type="importmap">${JSON.stringify({ imports })}</script>`;
  return createServer(({ url = "/" }, response) => {
    if (url === "/") {
      response.writeHead(200, { "content-type": "text/html" }).end(page);
      return;
    }
    readFile(join(folder, url)).then(
      (bytes) => response.writeHead(200, { "content-type": "text/javascript" }).end(bytes),
      () => response.writeHead(404).end(),
    );
  });
}

/** The anywhere.mjs of the project in `folder` as one script for a page. Rejects if it needs Node.js. */
async function browserScript(folder: string): Promise<string> {
  const { output } = await build({
    cwd: folder,
    input: "./anywhere.mjs",
    platform: "browser",
    write: false,
    output: { format: "iife" },
    onLog: (level, log, handle) => handle(level === "warn" ? "error" : level, log),
  });
  return output[0].code;
}
