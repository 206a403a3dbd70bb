import assert from "node:assert/strict";
import {
  cpSync,
  existsSync,
  mkdtempDisposableSync,
  readFileSync,
  renameSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { fetchFresh } from "../../processes/fetch.ts";
import { addPackages } from "./packages.ts";
import { type App, copyExample, node, programs, withApp } from "./project.ts";
import { checkFailingJob, checkPage, checkRateLimit } from "./visits.ts";
import { addWitness, witness } from "./witness.ts";

/** How examples/next is run. */
export interface NextSetting {
  /** Packages that take the place of the example's, such as `next@15.0.0`. */
  readonly older?: readonly string[];
  /** What chooses another bundler than that version's own. */
  readonly flags?: readonly string[];
}

const next = "node_modules/next/dist/bin/next";
const loopback = ["--hostname", "127.0.0.1"];
const route = "/witnessed";

/** Runs the example in `folder` with `next dev`, and edits it meanwhile. */
export async function tryNextDev(
  folder: string,
  { older = [], flags = [] }: NextSetting,
): Promise<void> {
  await prepare(folder, older);
  // The example imports its jobs late. The guide imports them at once, also into the edge runtime.
  const register =
    'export const register = () => process.env["NEXT_RUNTIME"] === "nodejs" && startJobs();';
  writeFileSync(
    join(folder, "instrumentation.ts"),
    `import { startJobs } from "./lib/jobs";\n${register}\n`,
  );
  await withApp({ folder, args: [next, "dev", ...loopback, ...flags] }, async (app) => {
    await checkAll(app);
    for (const round of [1, 2]) {
      const path = join(folder, "app/eager/route.ts");
      // In one step, so that Next.js never sees half of it.
      writeFileSync(
        join(folder, "edit"),
        readFileSync(path, "utf8").replace(/edit \d/g, `edit ${round}`),
      );
      renameSync(join(folder, "edit"), path);
      await app.until(`edit ${round} is loaded`, async () => {
        const response = await fetchFresh(`${app.origin}/eager`);
        const text = await response.text();
        assert.equal(response.status, 200);
        return text.startsWith(`edit ${round}`) ? text : undefined;
      });
    }
    await checkLock(app, 4);
    await checkFailingJob(app, 2);
    checkOutput(app);
    await app.stop();
  });
  await witness(folder, [{ args: [next, "dev", ...loopback, ...flags], end: "exit", route }]);
}

/** Tests and builds the example in `folder`. Runs it with `next start`, and as a standalone server. */
export async function tryNextBuild(
  folder: string,
  { older = [], flags = [] }: NextSetting,
): Promise<void> {
  await prepare(folder, older);
  await node(folder, "--test", "lib/jobs.spec.ts");
  writeFileSync(join(folder, "next.config.mjs"), 'export default { output: "standalone" };\n');
  const built = await node(folder, next, "build", ...flags);
  assert.doesNotMatch(built, /quorate:|node_modules.quorate|with warnings|Module not found/, built);
  assert(!existsSync(join(folder, "quorate-data")), "next build has started a member");

  // Where no node_modules is above it.
  using alone = mkdtempDisposableSync(`${folder}alone`);
  renameSync(join(folder, ".next/standalone"), join(alone.path, "app"));
  // The example sets QUORATE_DISCOVER only for `next dev`.
  const env = { QUORATE_DISCOVER: "local", QUORATE_DATA_DIR: join(alone.path, "data") };
  await withApp({ folder, args: [next, "start", ...loopback], env }, async (first) => {
    await checkAll(first);
    await withApp({ folder: join(alone.path, "app"), args: ["server.js"], env }, async (second) => {
      await checkLock(second, 4);
      // As in a deploy: the second goes on alone, with what the first has stored.
      await first.stop();
      await checkLock(second, 7);
      await checkPage(second);
      await second.stop();
    });
    checkOutput(first);
  });
  const server = {
    folder: join(alone.path, "app"),
    args: ["server.js"],
    env: { HOSTNAME: "127.0.0.1" },
    route,
  };
  const [exited] = await witness(folder, [
    { ...server, end: "exit" },
    { ...server, end: "wait", signal: "SIGTERM" },
  ]);
  assert.equal(exited?.status, 7);
}

async function prepare(folder: string, older: readonly string[]): Promise<void> {
  const nameOf = (each: string): string => each.replace(/@\d.*/, "");
  const packages = copyExample("next", folder).map(
    (own) => older.find((each) => nameOf(each) === nameOf(own)) ?? own,
  );
  await addPackages(folder, packages);
  cpSync(join(programs, "next"), join(folder, "app"), { recursive: true });
  addWitness(folder);
  writeFileSync(
    join(folder, "witnessed.d.cts"),
    "export default function (open: unknown): unknown;\n",
  );
}

async function checkAll(app: App): Promise<void> {
  await checkRateLimit(app);
  await checkLock(app, 1);
  await checkPage(app);
  await checkFailingJob(app);
  assert.match(
    await (await fetchFresh(`${app.origin}/edge`)).text(),
    /^Error: Quorate needs Node.js/,
  );
  assert.equal(await (await fetchFresh(`${app.origin}/eager`)).text(), "edit 0, a RaftError");
}

/** Three requests at once get three numbers, from `first` on. */
async function checkLock({ origin }: App, first: number): Promise<void> {
  const post = async (): Promise<string> =>
    (await fetchFresh(`${origin}/api/export`, { method: "POST" })).text();
  assert.deepEqual(
    (await Promise.all([post(), post(), post()])).toSorted(),
    [0, 1, 2].map((more) => `{"number":${first + more}}`),
  );
}

/** However often Next.js has loaded the library, those instances have one store, and nothing to complain of. */
function checkOutput(app: App): void {
  const warnings = app.output().match(/^quorate: .*/gm) ?? [];
  const unexpected = warnings.filter((line) => !/has founded the group|"invoices"/.test(line));
  assert.deepEqual(unexpected, []);
  assert.equal(app.output().match(/has founded the group/g)?.length, 1);
  assert.doesNotMatch(app.output(), /Module not found|not supported|Critical dep|MaxListeners/);
}
