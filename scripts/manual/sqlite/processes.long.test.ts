import { join } from "node:path";
import { freePorts } from "quorate/testing";
import { expect, onTestFinished, test } from "vitest";
import { run } from "../../../packages/cli/test/command-process.ts";
import { until } from "../../../packages/node/test/until.ts";
import { testProcesses } from "../../processes/of-test.ts";
import { needs } from "../../suite/needs.ts";
import { Bank, example, request } from "./bank.ts";

async function killLeaderInTransaction(bank: Bank): Promise<void> {
  const leader = await bank.leader();
  bank.inject(leader, "die in a transaction");
  await bank.node(leader).exited;
  await bank.restart(leader);
  await bank.progress();
}

async function hangLeader(bank: Bank): Promise<void> {
  const leader = await bank.leader();
  bank.inject(leader, "hang in apply");
  await bank.node(leader).printed(/apply hangs/);
  const others = bank.ids.filter((id) => id !== leader);
  await bank.leader(others);
  await bank.progress(others);
  await bank.restart(leader);
  await bank.progress();
}

/** Writes enough that the members compact their logs by default, so that a newcomer needs the database. */
async function fillLogs(bank: Bank): Promise<void> {
  // The command has this name three times, and is refused only when it is applied.
  const line = `POST /transfer?from=${"x".repeat(15_000)}&to=bob&amount=1`;
  let bytes = 0;
  const fill = async (id: number): Promise<void> => {
    while (bytes < 80 * 2 ** 20) {
      await until("a transfer is applied", async () => (await bank.ask(id, line)).status === 409);
      bytes += 45_000;
    }
  };
  await Promise.all(Array.from({ length: 8 }, () => bank.ids.map(fill)).flat());
}

/** Replaces member `id` with `by`, whose first process dies of `fault`. */
async function replace(
  bank: Bank,
  id: number,
  by: number,
  fault?: Parameters<Bank["launch"]>[1],
): Promise<void> {
  const asked = bank.ids.find((each) => each !== id) ?? 0;
  const line = ["member", "replace", `${id}`, `${by}`, bank.address(by)];
  const isReplaced = async (): Promise<boolean> =>
    (await run([...line, "--endpoints", bank.endpoint(asked)])).exit.status === 0;
  const start = async (): Promise<void> => {
    if (fault) expect(await bank.launch(by, fault).exited).toMatchObject({ signal: "SIGKILL" });
    await bank.restart(by);
  };
  await Promise.all([start(), until(`node ${by} votes`, isReplaced)]);
  expect(await bank.node(id).exited).toMatchObject({ status: 0 });
  bank.ids = bank.ids.map((each) => (each === id ? by : each));
  await bank.progress();
}

/** Runs the command, which must succeed. */
async function quorate(line: readonly string[], cwd?: string): Promise<string> {
  const { exit, stdout, stderr } = await run(line, cwd === undefined ? {} : { cwd });
  expect({ exit, stderr }).toMatchObject({ exit: { status: 0 } });
  return stdout;
}

function untilServing(origin: string): Promise<void> {
  return until(
    "a member reads",
    async () => (await request(origin, "GET /bookings?of=ann")).status === 200,
  );
}

test("the history is linearizable if the leader is killed in a transaction", async () => {
  const bank = await Bank.start();
  await killLeaderInTransaction(bank);
  await bank.check();
});

test("the history is linearizable through kills, a hanging apply, and the replacement of all members", async () => {
  const bank = await Bank.start();
  await killLeaderInTransaction(bank);
  await hangLeader(bank);
  await bank.restart(...bank.ids);
  await fillLogs(bank);
  await bank.progress();

  const leader = await bank.leader();
  await replace(bank, leader, 4, "die in a restore");
  await replace(bank, (leader % 3) + 1, 5, "die after a restore");
  await replace(bank, ((leader + 1) % 3) + 1, 6);
  expect(bank.node(6).stdout).toContain("has copied the database");
  expect(await quorate(["status", "--endpoints", bank.endpoint(6)])).toContain("voters 4, 5, 6;");

  const second = bank.launch(6);
  expect(await second.exited).toMatchObject({ status: 1 });
  expect(second.stderr).toContain("RaftError: locked");

  await hangLeader(bank);
  await killLeaderInTransaction(bank);
  await bank.restart(...bank.ids);
  await bank.progress();
  await bank.check();
});

test("the command grows and shrinks the group under load, and moves its leadership", async () => {
  const bank = await Bank.start();
  const at = (id: number, ...line: string[]): Promise<string> =>
    quorate([...line, "--endpoints", bank.endpoint(id)]);
  await bank.restart(4);
  await at(1, "member", "add", "4", bank.address(4));
  await until("node 4 leads", async () => {
    const { exit } = await run(["transfer", "4", "--endpoints", bank.endpoint(2)]);
    return exit.status === 0;
  });
  const status = await at(4, "status");
  expect(status).toContain("voters 1, 2, 3, 4;");
  expect(status).not.toMatch(/QUORATE_|\bstore\b/);
  await at(2, "member", "remove", "1");
  expect(await bank.node(1).exited).toMatchObject({ status: 0 });
  bank.ids = [2, 3, 4];
  const { exit, stderr } = await run(["put", "a", "b", "--endpoints", bank.endpoint(2)]);
  expect(exit.status).not.toBe(0);
  expect(stderr).toContain("has no keys");
  await bank.progress();
  await bank.check();
});

test("one command starts three members and restarts a killed one, and a backup is restored", async () => {
  needs("signals");
  const processes = testProcesses();
  const cluster = (await freePorts(3)).map((port, at) => `${at + 1}=127.0.0.1:${port}`);
  const args = [join(example, "start.ts"), `--cluster=${cluster.join()}`, "--port=0"];
  const cwd = processes.directory();
  const starter = processes.node(args, { cwd });
  onTestFinished(async () => void (await starter.stop("SIGTERM")));
  process.kill(Number(await starter.printed(/Node 1 is process (\d+),/)), "SIGKILL");
  const origin = await starter.printed(/(?:Node 1 is process \d+, and listens at (\S+)\.\n.*){2}/s);
  await untilServing(origin);
  for (const [line, answer] of [
    ["POST /deposit?to=ann&amount=10", { rows: [{ name: "ann", balance: 10 }] }],
    ["POST /transfer?from=ann&to=bob&amount=7", { rows: [{ name: "ann", balance: 3 }] }],
    ["POST /transfer?from=ann&to=bob&amount=7", { status: 409 }],
    ["GET /bookings?of=bob", { rows: [{ amount: 7 }] }],
    ["POST /deposit?to=ann&amount=-1", { status: 400 }],
    ["GET /bookings?of=%00", { status: 400 }],
    ["GET /deposit", { status: 404 }],
  ] as const) {
    expect(await request(origin, line)).toMatchObject(answer);
  }
  const saved = await quorate(["snapshot", "save", "bank.qsnap", "--endpoints=dir:data/2"], cwd);
  expect(saved).toMatch(/: \d{4,} bytes of state\n.*verified/);
  expect(await request(origin, "POST /deposit?to=bob&amount=1")).toMatchObject({ status: 200 });
  expect(await starter.stop("SIGTERM")).toMatchObject({ status: 0 });

  const flags = ["--cluster-id=second-bank", "--data=data/second"];
  for (const id of [1, 2, 3]) {
    const place = [`--id=${id}`, `--cluster=${cluster.join()}`, `--data-dir=data/second/${id}`];
    const line = ["snapshot", "restore", "bank.qsnap", ...place, "--cluster-id=second-bank"];
    expect(await quorate(line, cwd)).toContain('clusterId: "second-bank"');
  }
  const second = processes.node([...args, ...flags], { cwd });
  onTestFinished(async () => void (await second.stop("SIGTERM")));
  const restored = await second.printed(/listens at (\S+)\.\n/);
  await untilServing(restored);
  expect(await request(restored, "GET /bookings?of=bob")).toMatchObject({
    rows: [{ amount: 7 }],
  });
});
