import { at } from "@quorate/core";
import { expect, test, type TestContext } from "vitest";
import { Machines } from "../../../../scripts/machines/machines.ts";
import { testProcesses } from "../../../../scripts/processes/of-test.ts";
import { until } from "../../../node/test/until.ts";
import { program } from "../command-process.ts";

const writer = `setInterval(() => {
  fetch(process.argv[1] + "/v1/kv/a", { method: "PUT", body: "b" }).then((answer) => answer.text(), () => {});
}, 50)`;

/** Starts three servers and a client that keeps writing. Node 1 leads, and then its disk becomes slow. */
async function startWithSlowLeader(context: TestContext, options: readonly string[]) {
  const processes = testProcesses(context);
  const machines = await Machines.create(processes, 3);
  const cluster = machines.ids.map((id) => `${id}=${machines.addressOf(id)}:7001`).join();
  const urls = machines.ids.map((id) => `http://${machines.addressOf(id)}:8001`);
  const servers = machines.ids.map((id) =>
    machines.node(id, [
      ...[program, "serve", "--id", String(id), "--cluster", cluster, "--insecure"],
      ...["--http", `${machines.addressOf(id)}:8001`, "--data-dir", processes.directory()],
      ...options,
    ]),
  );
  const quorate = async (...words: string[]): Promise<string> => {
    const env = { NO_COLOR: "1" };
    const command = machines.node(2, [program, ...words, "--endpoints", urls.join()], { env });
    expect(await command.exited, command.stderr).toMatchObject({ status: 0 });
    return command.stdout;
  };
  await Promise.all(servers.map((server) => server.printed(/node \d leads/, 60_000)));
  await quorate("transfer", "1");
  machines.node(2, ["-e", writer, at(urls, 1)]);
  machines.setDisk(1, { syncMs: 300 });
  const warningCounts = () =>
    servers.map(({ stdout }) => stdout.match(/"warn".*Node 1 has a slow disk/g)?.length ?? 0);
  await until("all servers warn", () => !warningCounts().includes(0));
  return { machines, first: at(servers, 0), quorate, warningCounts };
}

test.concurrent("servers say once that a disk is slow, and why its leader has handed over", async (context) => {
  const { first, quorate, warningCounts } = await startWithSlowLeader(context, []);
  await first.printed(/"reason":"transferred","handover":"slow","to":[23]/, 60_000);
  expect((await quorate("status")).match(/member_slow: Node 1 has a slow disk.*/g)).toEqual([
    expect.stringContaining("no fast voter to spare"),
  ]);
  expect(warningCounts()).toEqual([1, 1, 1]);
});

test.concurrent("with --no-hand-over-when-slow, a slow leader stays and is named until it recovers", async (context) => {
  const { machines, first, quorate } = await startWithSlowLeader(context, [
    "--no-hand-over-when-slow",
  ]);
  expect(await quorate("status")).toMatch(/It is the leader.*\n.*to do.*\n.*#one-member-is-slow/);
  machines.setDisk(1, {});
  await first.printed(/resolved: Node 1 has a slow disk/, 60_000);
  expect(first.stdout).not.toContain('"handover":"slow"');
});
