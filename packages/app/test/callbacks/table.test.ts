// @module-tag long
// Holds table.md. The table says what to expect, and this file where to try.
import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { longTest } from "../../../../scripts/suite/effort.ts";
import { until } from "../../../node/test/until.ts";
import {
  brokenReplica,
  companion,
  database,
  fullReplica,
  handler,
  hosted,
  listenedHost,
  ports,
  refusal,
  repair,
  replica,
  restartedHost,
  transfer,
  typed,
} from "./replicas.ts";
import {
  byDefault,
  changedFiles,
  client,
  dashboard,
  fullServer,
  instance,
  instanceThread,
  limiter,
  member,
  retrying,
  server,
  thread,
} from "./stores.ts";
import { bug, type Fault, type Scene, type Stage, Trial } from "./trial.ts";

const stores = [member, thread, client];
const instances = [instance, instanceThread];

/** Where each function is tried. */
const stages: Record<string, readonly Stage[]> = {
  schedule: [byDefault, ...stores],
  "options.onError": [...stores, byDefault],
  withLock: stores,
  lead: stores,
  update: stores,
  encode: stores,
  decode: stores,
  "mirror.onChange": stores,
  onError: stores,
  tracer: stores,
  store: [limiter],
  discover: instances,
  mayFound: instances,
  backup: instances,
  onForming: instances,
  apply: [replica, hosted],
  query: [replica, hosted],
  digest: [replica],
  sessionRecords: [database],
  commandFlaw: [replica],
  memoryBytes: [replica, hosted],
  isMemoryFull: [replica],
  frees: [fullReplica],
  save: [replica, hosted],
  appliedIndex: [replica],
  pin: [transfer],
  chunks: [transfer],
  release: [transfer],
  restore: [transfer],
  initial: [typed],
  commands: [typed],
  queries: [typed],
  schemas: [typed],
  onApplied: [typed],
  groups: [restartedHost],
  stateMachine: [restartedHost],
  onCopy: [listenedHost],
  subscribe: [replica, hosted, member, thread, instance],
  whileLeader: [replica, hosted],
  observer: [replica, hosted, member, thread],
  onRefused: [refusal],
  onFlightRecord: [brokenReplica],
  onMissing: [repair],
  onMended: [repair],
  "companion.start": [companion],
  "companion.answer": [companion],
  "companion.stop": [companion],
  lockDisk: [ports],
  Disk: [ports],
  Network: [ports],
  Clock: [ports],
  Random: [ports],
  onRetry: [retrying],
  access: [dashboard, handler],
  metrics: [server],
  openSnapshot: [server],
  onDefect: [server],
  onRefusedClient: [fullServer],
  onTokens: [changedFiles],
  "tls.onChange": [changedFiles],
};

/** A scene whose function has just misbehaved, because of `call`. */
interface Run {
  readonly trial: Trial;
  readonly scene: Scene;
  readonly call: Promise<unknown>;
}

async function goesOn({ scene, call }: Run): Promise<void> {
  await call;
  await scene.serve?.();
}

async function waits(run: Run): Promise<void> {
  await run.scene.serve?.();
  expect(await Promise.race([run.call, Promise.resolve("pending")])).toBe("pending");
  run.trial.release();
  await goesOn(run);
}

/** The check for each sentence with which a cell of the table may begin. */
const outcomes: Record<string, (run: Run) => Promise<void>> = {
  "Nothing waits": goesOn,
  "Only that job waits": goesOn,
  "Only its next run waits": goesOn,
  "Only that copy waits": goesOn,
  "The call waits": waits,
  "The start waits": waits,
  "The snapshot waits": waits,
  "Only that member waits": waits,
  async "Commands wait"(run) {
    await expect(run.scene.serve?.({ timeoutMs: 30 })).rejects.toThrow(
      /^(deadline_exceeded|busy|unavailable)/,
    );
    run.trial.release();
    await goesOn(run);
  },
  async "Quorate warns"(run) {
    await goesOn(run);
    await until("a warning", () => run.trial.warnings.some((text) => text.includes(bug)));
  },
  async "Quorate tries again"({ trial, scene, call }) {
    await call.catch(() => scene.act());
    await until("another call", () => trial.callCount > 1);
    await scene.serve?.();
  },
  async "The call fails"({ trial, scene, call }) {
    await expect(call).rejects.toThrow(Error);
    await trial.as("call", () => scene.act());
  },
  "The start fails": ({ call }) => expect(call).rejects.toThrow(bug),
  "The replica stops": ({ scene }) =>
    until("the replica stops", () => scene.hasStopped?.() === true),
};

const page = readFileSync(new URL("table.md", import.meta.url), "utf8");

const rows = page.split("\n").flatMap((line) => {
  const [, functions = "", context = "", hangs = "", throws = ""] = line.split(/ ?\| ?/);
  const names = Array.from(functions.matchAll(/`(.+?)`/g), ([, name = ""]) => name);
  return names.map((name) => ({ name, context, hangs, throws }));
});

const cases = rows.flatMap(({ name, context, hangs, throws }) => {
  const cells: [Fault, string][] = [
    ["throws", throws],
    ["blocks", "Nothing waits"],
  ];
  if (hangs !== "synchronous") cells.push(["rejects", throws], ["hangs", hangs]);
  return (stages[name] ?? []).flatMap((stage) =>
    cells.map(([fault, cell]) => ({ name, context, stage, where: stage.name, fault, cell })),
  );
});

type Case = (typeof cases)[number];

async function hold({ name, context, stage, fault, cell }: Case): Promise<void> {
  const check = outcomes[cell.split(/[.,]/)[0] ?? ""];
  if (check === undefined) throw new Error(`no check is known for "${cell}"`);
  const trial = new Trial(name);
  const scene = await trial.as("start", () => stage(trial));
  await trial.as("stranger", () => scene.serve?.());
  // A function that may run in any call has rightly seen that of the stranger.
  if (context === "start or call") trial.tenants.length = 0;
  trial.arm(fault);
  const call = trial.as("call", () => scene.act());
  call.catch(() => {});
  await until("the function is called", () => trial.callCount > 0);
  await trial.as("call", () => check({ trial, scene, call }));
  expect(context.split(" or ")).toEqual(expect.arrayContaining([...new Set(trial.tenants)]));
}

function isQuick({ name, stage, fault }: Case): boolean {
  const quick = [replica, fullReplica, typed, member, byDefault, ports];
  return fault === "throws" && stage === stages[name]?.[0] && quick.includes(stage);
}

test("the table and this test list the same functions", () => {
  expect(rows.map(({ name }) => name).toSorted()).toEqual(Object.keys(stages).toSorted());
});

test.for(cases.filter(isQuick))("$name $fault in $where", hold);
longTest.for(cases.filter((one) => !isQuick(one)))("$name $fault in $where", hold);
