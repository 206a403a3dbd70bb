import { openReplica, machineFrom } from "@quorate/runtime";
import { ManualClock } from "@quorate/runtime/testing";
import { expect, test } from "vitest";
import {
  MemoryGroup,
  type MemoryProcess,
  replicaOptionsOf,
} from "../../runtime/test/memory-group.ts";
import { replicatedOn } from "../src/machine/replicated.ts";

interface Program {
  readonly isDevelopment?: boolean;
  readonly rehearse?: boolean;
  /** By how much the command counts. */
  readonly step?: () => number;
}

/** Finds none, so only a difference between two runs gives a command away. */
function findImpurity(run: () => void): undefined {
  run();
}

function groupWith(changes: object, program: Program = {}) {
  const { isDevelopment = false, rehearse, step = () => 1 } = program;
  const open = async (process: MemoryProcess) => {
    const counter = replicatedOn(
      { clock: process.clock, isDevelopment, findImpurity, warn() {} },
      {
        initial: () => ({ count: 0 }),
        commands: { add: (state) => (state.count += step()) },
        rehearse,
      },
    );
    const options = { ...replicaOptionsOf(process), voters: [1], stateMachine: counter };
    const replica = await openReplica({ ...options, ...changes });
    return { replica, calls: counter.on(replica) };
  };
  return new MemoryGroup(open, {
    close: ({ replica }) => replica.close(),
    statusOf: ({ replica }) => replica.status(),
  });
}

test("openReplica runs a definition of typed state", async () => {
  const group = groupWith({});
  for (const count of [1, 2]) {
    const { calls } = await group.start(1);
    expect(await group.done(calls.add())).toBe(count);
  }
});

test.for([
  [{ isDevelopment: true }, /did not do the same twice/],
  [{ isDevelopment: true, rehearse: false }, /^1$/],
  [{ isDevelopment: false }, /^1$/],
  [{ isDevelopment: false, rehearse: true }, /did not do the same twice/],
] as const)("with %j, a command that counts its own runs gives %s", async ([settings, outcome]) => {
  let runCount = 0;
  const group = groupWith({}, { ...settings, step: () => ++runCount });
  const { calls } = await group.start(1);
  expect(await group.done(calls.add().then(String, String))).toMatch(outcome);
});

test.for([
  ["stateMachine", undefined],
  ["stateMachine", { initial: () => ({}), commands: {} }],
  ["stateMachine", () => ({})],
  ["disk", "data"],
  ["disk", Promise.resolve()],
  ["network", undefined],
  ["clock", undefined],
  ["random", null],
] as const)("openReplica refuses the %s %o", async ([name, value]) => {
  await expect(groupWith({ [name]: value }).start(1)).rejects.toThrow(
    `invalid_options: ${name} must`,
  );
});

test("typed state keeps no commands, but says so only where no program can wrap it", async () => {
  const clock = new ManualClock();
  const files = replicatedOn(
    { clock, isDevelopment: false, findImpurity, warn() {} },
    {
      initial: () => ({ all: [] as Uint8Array[] }),
      commands: { add: (state, bytes: Uint8Array) => state.all.push(bytes) },
      queries: { all: (state) => state.all },
    },
  );
  expect(files.newStateMachine(clock).keepsCommands).toBeUndefined();
  const wrapping = { ...files, newStateMachine: () => files.newStateMachine() };
  expect(machineFrom(wrapping, clock).keepsCommands).toBeUndefined();
  const machine = machineFrom(files, clock);
  expect(machine.keepsCommands).toBe(false);
  const { command: data } = files.calls.add(Uint8Array.of(1, 2));
  await machine.apply([{ kind: "command", term: 1, index: 1, data }]);
  data.fill(0xdd);
  expect(machine.query(files.calls.all().query)).toEqual([Uint8Array.of(1, 2)]);
});

test("a copy of a typed machine with other snapshots is refused, and the advice works", async () => {
  const platform = { clock: new ManualClock(), isDevelopment: false, findImpurity, warn() {} };
  const machine = replicatedOn(platform, { initial: () => ({}), commands: {} }).newStateMachine();
  const snapshots = { kind: "memory", save: () => [Uint8Array.of(7)], async restore() {} } as const;
  await expect(groupWith({ stateMachine: { ...machine, snapshots } }).start(1)).rejects.toThrow(
    "write Object.assign(machine, { snapshots }) instead",
  );
  const group = groupWith({ stateMachine: Object.assign(machine, { snapshots }) });
  const { replica } = await group.start(1);
  await group.untilLed();
  // Only a replica that has the registry of commands knows a format.
  expect(replica.status().format).toBeDefined();
  expect(await group.done(replica.snapshot())).toMatchObject({ bytes: 1 });
});
