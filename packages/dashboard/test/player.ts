import type { Locator, Page } from "playwright-core";

/** The button with this very name. */
export function button(page: Page, name: string): Locator {
  return page.getByRole("button", { name, exact: true });
}

/** The slider of the timeline. */
export function slider(page: Page): Locator {
  return page.getByRole("slider", { name: "Step" });
}

/** The step that the page shows. */
export async function positionOf(page: Page): Promise<number> {
  return Number(/step (\d+)/.exec((await slider(page).getAttribute("aria-valuetext")) ?? "")?.[1]);
}

/** Does something that leads to another step, and waits until that is shown. */
export async function moving(page: Page, act: () => Promise<unknown>): Promise<void> {
  const before = await positionOf(page);
  await act();
  await page.locator(`[type=range]:not([aria-valuetext^="step ${before} "])`).waitFor();
}

/** What `describeStatus` says of all nodes. */
export function statesOf(page: Page): Promise<string> {
  return page.getByRole("region", { name: "The state of each node" }).innerText();
}

/** Drops a file on the page. */
export async function drop(page: Page, name: string, bytes: Uint8Array): Promise<void> {
  const dataTransfer = await page.evaluateHandle(
    ([fileName, base64]) => {
      const data = new DataTransfer();
      data.items.add(new File([Uint8Array.fromBase64(base64)], fileName));
      return data;
    },
    [name, Buffer.from(bytes).toString("base64")] as const,
  );
  await page.dispatchEvent("body", "drop", { dataTransfer });
}
