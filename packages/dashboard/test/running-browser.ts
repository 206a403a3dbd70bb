import type { Browser } from "playwright-core";
import { chromiumOptions } from "../../../scripts/chromium.ts";

let running: Promise<Browser> | undefined;

/** The browser of this test file, which is started when it is first needed. */
export function runningBrowser(): Promise<Browser> {
  running ??= import("playwright-core").then(async ({ chromium }) =>
    chromium.launch(await chromiumOptions()),
  );
  return running;
}

/** Ends the browser, if one was started. */
export async function closeBrowser(): Promise<void> {
  const started = running;
  running = undefined;
  await (await started)?.close();
}
