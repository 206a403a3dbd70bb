import { expect, test } from "vitest";
import { expectAccessible, openPage, servePage, watchedPage } from "./browser.ts";

test("watchedPage notices errors of a page and of its worker, and what the policy forbids", async () => {
  const [url, other] = [await servePage(), await servePage()];
  const { page, faults } = await watchedPage(url);
  await page.route("**/assets/faulty.js", (route) =>
    route.fulfill({
      contentType: "text/javascript",
      body: 'console.error("logged in a worker"); throw new Error("thrown in a worker");',
    }),
  );
  await page.goto(url);
  await page.evaluate(() => {
    console.error("logged");
    setTimeout(() => {
      throw new Error("thrown here");
    });
    document.body.setAttribute("style", "color: red");
    void new Worker("assets/faulty.js");
  });
  const said = (): string => faults.join("\n");
  for (const text of ["logged (", "thrown here", "style-src", "logged in a w", "thrown in a w"]) {
    await expect.poll(said, { timeout: 60_000 }).toContain(text);
  }
  await page.goto(other);
  expect(faults).toContain(`a request to another origin: ${other}`);
});

test("expectAccessible refuses a button without a name", async () => {
  const page = await openPage(await servePage());
  await page.evaluate(() => document.body.append(document.createElement("button")));
  await expect(expectAccessible(page)).rejects.toMatchObject({
    actual: expect.arrayContaining([expect.stringContaining("button-name")]) as unknown,
  });
});

test("expectAccessible refuses text that is too faint only in dark colours", async () => {
  const page = await openPage(`${await servePage()}#open`);
  await page.getByRole("heading", { name: "Open a file" }).evaluate(({ style }) => {
    style.color = "#222";
    style.background = "light-dark(white, black)";
  });
  await expect(expectAccessible(page)).rejects.toMatchObject({
    actual: [expect.stringContaining("color-contrast")],
  });
});

test("the browser has fonts to draw text with", async () => {
  const page = await openPage(await servePage());
  const inks = await page.evaluate(() =>
    ["system-ui", "monospace"].map((family) => {
      const context = new OffscreenCanvas(1, 1).getContext("2d");
      if (context !== null) context.font = `20px ${family}`;
      return context?.measureText("Q").actualBoundingBoxAscent ?? 0;
    }),
  );
  expect(Math.min(...inks)).toBeGreaterThan(10);
});
