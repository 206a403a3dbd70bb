import type { Locator, Page, Request } from "playwright-core";

/** Waits until `where` has a text that matches. */
export async function sees(where: Page | Locator, text: string | RegExp): Promise<void> {
  await where.getByText(text).first().waitFor();
}

/** Waits until the verdict on the group matches. */
export async function verdict(page: Page, text: RegExp): Promise<void> {
  await page.locator(".verdict h2", { hasText: text }).waitFor();
}

/** Clicks the button with this name. */
export async function press(where: Page | Locator, name: string): Promise<void> {
  await where.getByRole("button", { name, exact: true }).click();
}

/** Whether the page is wider than its window. */
export function overflows(page: Page): Promise<boolean> {
  return page.evaluate(() => document.documentElement.scrollWidth > innerWidth);
}

/** A function that gives the paths of the streams that `page` opens from now on and has not closed. */
export function streamsOf(page: Page): () => string {
  const open = new Set<Request>();
  page.on("request", (request) => open.add(request));
  page.on("requestfailed", (request) => open.delete(request));
  page.on("requestfinished", (request) => open.delete(request));
  return () =>
    [...open]
      .flatMap((request) => /v1\/(group|watch)/.exec(request.url())?.[1] ?? [])
      .toSorted()
      .join();
}

/** Tells the page that its tab is hidden, or seen again. Without a screen, the browser never does. */
export async function setHidden(page: Page, isHidden: boolean): Promise<void> {
  await page.evaluate((value) => {
    Object.defineProperty(document, "hidden", { value, configurable: true });
    document.dispatchEvent(new Event("visibilitychange"));
  }, isHidden);
}

/** Whether `where`, or something in it, has the focus. */
export function focusIsIn(where: Locator): Promise<boolean> {
  return where.evaluate((element) => element.contains(document.activeElement));
}
