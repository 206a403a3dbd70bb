// The programs of two guides that need a test runner or a framework around them.
import { join } from "node:path";
import { testGroup } from "quorate/testing";
import { expect, onTestFinished, test, vi } from "vitest";
import { testProcesses } from "../processes/of-test.ts";
import { root } from "../tree.ts";
import { blocksOf } from "./blocks.ts";
import { importedBlock } from "./imported.ts";
import { emptyProject, inProject, savedBlock } from "./project.ts";

const testing = "docs/guides/testing.md";
const frameworks = "docs/guides/frameworks.md";

/** A group that is the default store, and what is logged, until the test is over. */
async function defaultGroup() {
  const group = await testGroup();
  const log = vi.spyOn(console, "log").mockImplementation(() => {});
  onTestFinished(async () => {
    await group.close();
    log.mockRestore();
    vi.unstubAllEnvs();
  });
  group.useAsDefault();
  return { group, logged: log.mock.calls };
}

const firstInvoices = ["invoices of", new Date("2030-01-01T03:00Z")];

test("the tests of the guide on testing pass in Vitest", async () => {
  const processes = testProcesses();
  const folder = emptyProject(processes);
  savedBlock(testing, "report.test.ts", folder);
  const count = blocksOf(testing).flatMap(({ code }) => code.match(/^test\(/gm) ?? []).length;
  const args = ["run", "--no-cache", "--no-file-parallelism", "--testTimeout=0"];
  const vitest = join(root, "node_modules/vitest/vitest.mjs");
  const runner = processes.node([vitest, ...args], inProject(folder));
  expect((await runner.exited).status).toBe(0);
  expect(runner.output).toContain(`Tests  ${count} passed (${count})`);
  expect(runner.output).not.toContain("quorate: ");
});

test("the instrumentation for Next.js schedules its job, but not in the edge runtime", async () => {
  const { group, logged } = await defaultGroup();
  const { register } = await importedBlock<{ register: () => void }>(
    frameworks,
    "instrumentation.ts",
  );
  for (const runtime of ["edge", "nodejs"]) {
    vi.stubEnv("NEXT_RUNTIME", runtime);
    register();
    await group.advance("24h");
  }
  expect(logged).toEqual([["invoices of", new Date("2030-01-02T03:00Z")]]);
});

test("the route for Next.js allows five exports a minute", async () => {
  await defaultGroup();
  const { POST } = await importedBlock<{ POST: () => Promise<Response> }>(
    frameworks,
    "app/api/export/route.ts",
  );
  const statuses: number[] = [];
  for (let count = 0; count < 6; count++) statuses.push((await POST()).status);
  expect(statuses).toEqual([200, 200, 200, 200, 200, 429]);
});

test("the dashboard for Next.js refuses strangers, except for its readiness check", async () => {
  const processes = testProcesses();
  const folder = emptyProject(processes);
  const route = savedBlock(frameworks, "app/admin/quorate/[[...path]]/route.ts", folder);
  const program = `
    const { GET } = await import((await import("node:url")).pathToFileURL(${JSON.stringify(route)}));
    const status = async (path) => (await GET(new Request("http://localhost/admin/quorate" + path))).status;
    await (await (await import("quorate")).defaultStore()).put("a", 1);
    while ((await status("/readyz")) === 503) await new Promise((resolve) => setTimeout(resolve, 25));
    console.log("statuses", await status("/readyz"), await status("/"), await status("/v1/kv"));`;
  const options = inProject(folder, { QUORATE_DISCOVER: "local" });
  const server = processes.node(["--input-type=module", "--eval", program], options);
  expect(await server.printed(/statuses (.*)\n/)).toBe("200 403 403");
});

test("the service for NestJS runs its job until its module is destroyed", async () => {
  const { group, logged } = await defaultGroup();
  const { InvoicesService } = await importedBlock<{
    InvoicesService: new () => { onModuleInit(): void; onModuleDestroy(): Promise<void> };
  }>(frameworks, "invoices.service.ts");
  const service = new InvoicesService();
  service.onModuleInit();
  await group.advance("24h");
  await service.onModuleDestroy();
  await group.advance("24h");
  expect(logged).toEqual([firstInvoices]);
});
