import assert from "node:assert/strict";
import { fetchFresh } from "../../processes/fetch.ts";
import { addPackages } from "./packages.ts";
import { copyExample, node, withApp } from "./project.ts";
import { checkFailingJob, checkPage, checkRateLimit } from "./visits.ts";

/** Tests, builds and runs examples/nest in `folder`, with another version of NestJS if one is given. */
export async function tryNest(folder: string, version?: string): Promise<void> {
  const packages = copyExample("nest", folder).map((each) =>
    each.replace(/(?<=^@nestjs\/(?!throttler).*@).*/, (own) => version ?? own),
  );
  await addPackages(folder, packages);
  const tested = await node(
    folder,
    "node_modules/vitest/vitest.mjs",
    "run",
    "--testTimeout=300000",
  );
  assert.match(tested, /Tests +1 passed \(1\)/);
  await node(folder, "node_modules/typescript/bin/tsc");

  const env = { QUORATE_DISCOVER: "local" };
  await withApp({ folder, args: ["dist/main.js"], env }, async (app) => {
    await checkRateLimit(app);
    await checkPage(app);
    await checkFailingJob(app);
    assert.equal((await fetchFresh(`${app.origin}/readyz`)).status, 200);
    await app.stop();
  });
}
