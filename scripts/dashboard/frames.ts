import { withGroup } from "./group.ts";

// `node scripts/dashboard/frames.ts`: how smoothly the dashboard plays seven nodes, idle and flooded with writes.
await withGroup(1, async (browser, [node]) => {
  const writes = Array.from(
    { length: 900 },
    (_, count) => `${400 + Math.floor(15.3 * count)}write0`,
  );
  for (const [name, edits] of Object.entries({ idle: "", flooded: `&do=${writes.join("-")}` })) {
    for (let run = 0; run < 3; run++) {
      const page = await browser.newPage({ viewport: { width: 1280, height: 800 } });
      await page.goto(`${node?.url ?? ""}#nodes=7${edits}&at=4000`);
      await page.getByRole("button", { name: "Play" }).click();
      console.log(`${name}: ${await page.evaluate(watch)}`);
      await page.close();
    }
  }
});

/** Runs in the page: watches five seconds of frames, and the messages that each shows. */
async function watch(): Promise<string> {
  const [gaps, counts]: [number[], number[]] = [[], []];
  const start = await new Promise<number>(requestAnimationFrame);
  let last = start;
  while (last < start + 5000) {
    const now = await new Promise<number>(requestAnimationFrame);
    gaps.push(now - last);
    counts.push(document.querySelectorAll(".message").length);
    last = now;
  }
  const rate = ((1000 * gaps.length) / (last - start)).toFixed(1);
  const gap = (gaps.sort((a, b) => a - b)[Math.floor(0.95 * gaps.length)] ?? 0).toFixed(1);
  const messages = `${Math.min(...counts)} to ${Math.max(...counts)} messages`;
  return `${rate} frames a second, 95 % within ${gap} ms, with ${messages}`;
}
