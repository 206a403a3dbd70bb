import { openReplica, whenAborted } from "@quorate/runtime";
import { StoreMachine } from "@quorate/store";
import { expect, test, vi } from "vitest";
import { longTest } from "../../../../scripts/suite/effort.ts";
import {
  MemoryGroup,
  type MemoryProcess,
  replicaOptionsOf,
} from "../../../runtime/test/memory-group.ts";
import { platformOf } from "../../test/linked-stores.ts";
import type { Store } from "../facade/store.ts";
import { storeOn } from "../facade/view.ts";
import { beforeClose } from "../front/close-hooks.ts";
import {
  runMember,
  type RunningMember,
  storeOverMember,
  type StorePorts,
  type StoreProgram,
} from "./store.ts";

type Ports = Partial<StorePorts & Parameters<typeof storeOverMember>[0]>;
type StoreAssembly = RunningMember & { readonly store: Store };

/** A process whose store is a group of one. A job's expression is its period in milliseconds. */
class Process extends MemoryGroup<StoreAssembly, [Ports]> {
  /** The warnings and the steps of the shutdown, in order. */
  readonly log: string[] = [];
  program: StoreProgram | undefined;

  constructor() {
    super((process, ports) => this.#assemble(process, ports));
  }

  open(ports: Ports = {}): Promise<StoreAssembly> {
    return this.start(1, ports);
  }

  async #assemble(process: MemoryProcess, { front, ...ports }: Ports): Promise<StoreAssembly> {
    const { log } = this;
    const { clock, random } = process;
    const warn = (error: unknown): void => void log.push(String(error));
    const platform = platformOf(clock, random, warn);
    const running = await runMember({ platform, applicationId: 1, ...ports }, async (program) => {
      this.program = program;
      const inner = await openReplica({
        ...program,
        ...replicaOptionsOf(process),
        voters: [1],
        segmentBytes: 16 * 1024,
      });
      const close = (): Promise<void> => inner.close().then(() => void log.push("released"));
      const wrapper = { id: 1, status: () => inner.status(), close };
      return { replica: wrapper as typeof inner, isAlone: true };
    });
    return { ...running, store: await storeOverMember({ platform, front }, running) };
  }
}

test.each([
  ["store", ["lease", "hook", "stopped", "released"]],
  ["member", ["hook", "stopped", "lease", "released"]],
  ["replica", ["stopped", "lease", "released"]],
] as const)("closing the %s shuts down in the order %j", async (part, order) => {
  const process = new Process();
  const assembly = await process.open();
  whenAborted(assembly.stopped, () => process.log.push("stopped"));
  beforeClose(assembly.store.raw, () => process.log.push("hook"));
  const lease = await process.done(assembly.store.lease());
  whenAborted(lease.signal, () => process.log.push("lease"));
  await process.done(assembly[part].close());
  expect(process.log).toEqual(order);
});

test("a close that a listener calls during the close waits for the release too", async () => {
  const process = new Process();
  const { member, stopped } = await process.open();
  const seen = new Promise((resolve) => {
    whenAborted(stopped, () => resolve(member.close().then(() => [...process.log])));
  });
  await process.done(member.close());
  expect(await seen).toEqual(["released"]);
});

test("the status of a group of one is current as soon as the store is open", async () => {
  let format = 0;
  await new Process().open({
    front(platform, member) {
      format = member.status().format.used;
      return storeOn(platform, member);
    },
  });
  expect(format).toBeGreaterThan(1);
});

test("a store that is given up after its replica has started releases the replica", async () => {
  const process = new Process();
  const opening = process.open({ signal: AbortSignal.abort() });
  await expect(opening).rejects.toMatchObject({ code: "aborted" });
  expect(process.log).toEqual(["released"]);
});

test("memory is full once the store's objects exceed their limit", async () => {
  const process = new Process();
  const { store } = await process.open({ objectBytesMax: 10_000 });
  expect(process.program?.isMemoryFull()).toBe(false);
  await process.done(Promise.all(Array.from({ length: 200 }, (_, n) => store.put(`key-${n}`, n))));
  expect(process.program?.isMemoryFull()).toBe(true);
});

longTest.each([
  [undefined, [expect.stringContaining("no process schedules")]],
  [false, []],
])("watchesJobs: %s decides whether an abandoned job is reported", async (watchesJobs, log) => {
  const process = new Process();
  const { store } = await process.open({ watchesJobs });
  const job = store.schedule("1000", "report", () => {});
  await process.run(3000);
  await process.done(job.stop());
  await process.run(150_000, 500);
  expect(process.log).toEqual(log);
});

test("the store says that it keeps no commands, unless a program patches it", async () => {
  const process = new Process();
  const { member } = await process.open();
  for (const patched of [member.stateMachine, member.machine, StoreMachine.prototype]) {
    expect(process.program?.stateMachine.keepsCommands).toBe(false);
    const spy = vi.spyOn(patched, "apply");
    const keepsCommands = process.program?.stateMachine.keepsCommands;
    spy.mockRestore();
    expect(keepsCommands).toBe(true);
  }
  expect(new StoreMachine()).not.toHaveProperty("keepsCommands");
});
