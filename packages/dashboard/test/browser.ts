import axe from "axe-core";
import type { BrowserContextOptions, Page } from "playwright-core";
import { expect, onTestFinished } from "vitest";
import { runningBrowser } from "./running-browser.ts";

// The page under test is that of the bundle: run `npm run bundle` after a change.
export { servePage } from "../../cli/test/page-server.ts";

/** How a page is opened: also its `viewport`, `colorScheme` and so on. */
export interface PageOptions extends BrowserContextOptions {
  /** Errors that the test provokes, such as `/ERR_CONNECTION_REFUSED/` or `/status of 401/`. */
  readonly expectedErrors?: readonly RegExp[];
}

/** Ends what hangs. It does not judge what is slow. */
const deadlineMs = 60_000;

/**
 * Opens `url` in a fresh page, which is closed when the test ends. The test fails if the page or its worker
 * logs an error, throws, violates its content security policy or asks another origin for anything.
 */
export async function openPage(url: string, options: PageOptions = {}): Promise<Page> {
  const { expectedErrors = [], ...contextOptions } = options;
  const { page, faults } = await watchedPage(url, contextOptions);
  onTestFinished(() => {
    expect(faults.filter((fault) => !expectedErrors.some((each) => each.test(fault)))).toEqual([]);
  });
  await page.goto(url);
  return page;
}

/** A fresh, blank page for the origin of `url`, and the growing list of what it does wrong. */
export async function watchedPage(
  url: string,
  options: BrowserContextOptions = {},
): Promise<{ readonly page: Page; readonly faults: readonly string[] }> {
  const context = await (await runningBrowser()).newContext(options);
  onTestFinished(() => context.close());
  context.setDefaultTimeout(deadlineMs);
  const faults: string[] = [];
  context.on("console", (message) => {
    if (message.type() === "error") faults.push(`${message.text()} (${message.location().url})`);
  });
  context.on("weberror", (thrown) => faults.push(thrown.error().stack ?? String(thrown.error())));
  context.on("request", (request) => {
    const isOwn = new URL(request.url()).origin === new URL(url).origin;
    if (!isOwn) faults.push(`a request to another origin: ${request.url()}`);
  });
  // Not every violation is logged by the browser.
  await context.addInitScript(() => {
    addEventListener("securitypolicyviolation", ({ violatedDirective, blockedURI }) => {
      console.error(`the policy's ${violatedDirective} forbids ${blockedURI}`);
    });
  });
  const page = await context.newPage();
  page.on("crash", () => faults.push("the page crashed"));
  return { page, faults };
}

/** Fails if axe-core finds fault with what `page` shows now, in light or in dark colours. */
export async function expectAccessible(page: Page): Promise<void> {
  // What the test evaluates is not subject to the page's policy.
  if (!(await page.evaluate(() => "axe" in window))) await page.evaluate(axe.source);
  const isDark = await page.evaluate(() => matchMedia("(prefers-color-scheme: dark)").matches);
  // The page's own colours come last, and stay. The schemes differ only in colours, so other rules run once.
  const passes: { colorScheme: "light" | "dark"; options: axe.RunOptions }[] = [
    {
      colorScheme: isDark ? "light" : "dark",
      options: { runOnly: ["color-contrast", "link-in-text-block"] },
    },
    { colorScheme: isDark ? "dark" : "light", options: {} },
  ];
  for (const { colorScheme, options } of passes) {
    await page.emulateMedia({ colorScheme });
    const violations = await page.evaluate(async (given) => {
      // Colours that are still changing have no contrast to judge.
      for (const each of document.getAnimations()) if (each instanceof CSSTransition) each.finish();
      const found = await (window as unknown as { axe: typeof axe }).axe.run({
        resultTypes: ["violations"],
        preload: false,
        ...given,
      });
      return found.violations.flatMap(({ id, nodes }) =>
        nodes.map(({ html, failureSummary }) => `${id}: ${html}\n${failureSummary}`),
      );
    }, options);
    expect(violations, `in ${colorScheme} colours`).toEqual([]);
  }
}
