import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { expect, onTestFailed, onTestFinished, test } from "vitest";
import { testProcesses } from "../../../scripts/processes/of-test.ts";
import { until } from "../../node/test/until.ts";
import { expectGrowingFences, expectWhole } from "./service-checks.ts";
import { aftermathMs, Service, type ServiceInstance } from "./service.ts";

test("a service without disks is deployed, scaled and killed, and loses nothing", async () => {
  const service = await Service.open();
  const steps: string[] = [];
  onTestFailed(() => {
    const lines = (["warned", "failed", "starved"] as const).flatMap((kind) => service.lines(kind));
    process.stderr.write(
      `${[...steps, ...lines.map((line) => JSON.stringify(line))].join("\n")}\n`,
    );
  });
  const step = async (name: string, work: () => Promise<void>): Promise<void> => {
    steps.push(`${Date.now()}: ${name}`);
    await work();
    await expectWhole(service);
  };
  const roll = async (): Promise<void> => {
    for (const old of service.running) {
      await service.start(1);
      await service.stop([old], "SIGTERM");
    }
  };

  await step("start 3", () => service.start(3));
  await step("roll", roll);
  await step("start all new, then stop all old at once", async () => {
    const old = service.running;
    await service.start(3);
    await service.stop(old, "SIGTERM");
  });
  await step("scale to 7", () => service.start(4));
  for (let count = 0; count < 3; count++) {
    await untilVotersRun(service);
    await step("kill the leader", async () => service.stop([await leaderOf(service)], "SIGKILL"));
  }
  await step("scale to 1", () => service.stop(service.running.slice(0, -1), "SIGTERM"));
  await step("deploy that one", roll);
  await step("scale to 3", () => service.start(2));
  const endMs = Date.now();
  await until("the job goes on", () => service.lines("ran").some(({ slot }) => slot > endMs));

  expect(new Set(service.lines("state").map(({ origin }) => origin)).size).toBe(1);
  expectGrowingFences(service);
  expectSlots(service, endMs);
  expectQuiet(service);
});

test("a run that is under way at SIGTERM ends before the process does", async () => {
  const directory = await mkdtemp(join(tmpdir(), "quorate-last-run-"));
  onTestFinished(() => rm(directory, { recursive: true, force: true, maxRetries: 5 }));
  const code = `
    import { setTimeout as delay } from "node:timers/promises";
    import { schedule } from "quorate";
    schedule("* * * * * *", "report", async () => {
      const working = delay(300);
      console.log("begun");
      await working;
      console.log("done");
    });`;
  const env = { QUORATE_DISCOVER: "local", QUORATE_DATA_DIR: directory };
  const started = testProcesses().node(["--input-type=module", "--eval", code], {
    cwd: import.meta.dirname,
    env,
  });
  await until("a run begins", () => started.output.includes("begun"));
  started.signal("SIGTERM");
  expect(await started.exited).toEqual({ status: null, signal: "SIGTERM" });
  expect(started.output.match(/^(begun|done)$/gm)?.at(-1)).toBe("done");
});

/** Waits until the group can lose a voter: it has three or more, and those that were killed are replaced. */
function untilVotersRun(service: Service): Promise<void> {
  return until("all voters run", async () => {
    // A state has all keys, so it is asked for rarely.
    await delay(1000);
    const states = await Promise.all(service.running.map((one) => service.stateOf(one)));
    const runs = (voter: number): boolean => states.some(({ id }) => id === voter);
    return states.every(({ voters }) => new Set(voters).size >= 3 && voters.every(runs));
  });
}

async function leaderOf(service: Service): Promise<ServiceInstance> {
  for (;;) {
    for (const instance of service.running) {
      if ((await service.stateOf(instance)).role === "leader") return instance;
    }
  }
}

function expectSlots(service: Service, endMs: number): void {
  const ran = service.lines("ran").map(({ slot }) => slot);
  expect(ran.filter((slot, at) => ran.indexOf(slot) !== at)).toEqual([]);
  const missed: number[] = [];
  for (let slot = Math.min(...ran); slot <= endMs; slot += 1000) {
    if (!ran.includes(slot) && !service.wasStarved(slot - 1000, slot + 1000)) missed.push(slot);
  }
  expect(missed.slice(3), `missed: ${missed.join(", ")}`).toEqual([]);
}

/** No call fails, and nothing is said but that the group was founded, or that a kill has cut a run short. */
function expectQuiet(service: Service): void {
  const isFounding = (text: string): boolean => /^127\.0\.1\.[123]: .* has founded /.test(text);
  const isOfKill = (text: string): boolean =>
    service.killed.some((pid) => text.includes(`:${pid} was lost during its run`));
  const isUnexplained = ({ at }: { at: number }): boolean =>
    !service.wasStarved(at - aftermathMs, at);
  const warnings = service.lines("warned");
  expect(warnings.some(({ text }) => isFounding(text))).toBe(true);
  const others = warnings.filter(({ text }) => !isFounding(text) && !isOfKill(text));
  expect([...others, ...service.lines("failed")].filter(isUnexplained)).toEqual([]);
}
