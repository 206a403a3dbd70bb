import { mkdtemp, rm } from "node:fs/promises";
import { join } from "node:path";
import { announceDefault, type Store } from "@quorate/coordinate";
import { at, ignoreError, RaftError } from "@quorate/core";
import { temporaryDirectory } from "@quorate/node";
import { allEnded, isSingle, refuse } from "@quorate/runtime";
import { shared } from "../shared.ts";
import type { ReplicaTestGroup, TestGroup, TestMachine } from "./api.ts";
import { runSteps } from "./deploy.ts";
import { Group } from "./group.ts";
import { lastingStore } from "./lasting-store.ts";
import { type GroupSettings, settingsOf, type TestGroupOptions } from "./options.ts";
import { LastingReplica, ReplicaProcess } from "./replica-process.ts";
import { StoreProcess } from "./store-process.ts";

/**
 * Starts replicas of your own state machine for a test, on a simulated clock, with logs and a network in memory.
 * A function that makes the state machine gets a temporary folder, and the clock waits for that state machine's
 * calls. Rejects with `invalid_options` for a wrong option, and with `state_machine_failed` if a step of a
 * database's schema fails. So does the `restart` that gives such a step to the last instance.
 *
 * @example
 * ```ts
 * import { replicated } from "quorate";
 * import { testGroup } from "quorate/testing";
 *
 * const counter = replicated({
 *   initial: () => ({ count: 0 }),
 *   commands: { add: (state, n: number) => (state.count += n) },
 * });
 * const group = await testGroup({ stateMachine: counter });
 * await group.crash(0);
 * console.log(await counter.on(group.replicas[1]).add(2));
 * await group.close();
 * ```
 */
export function testGroup<Query, Answer>(
  options: TestGroupOptions & { readonly stateMachine: TestMachine<Query, Answer> },
): Promise<ReplicaTestGroup<Query, Answer>>;
/**
 * Starts a group for a test. The group runs the real code without ports, files or real timers, so
 * it works beside the fake timers of any test runner, and does not keep the process alive. Rejects
 * with `invalid_options` for a wrong option.
 *
 * @example
 * ```ts
 * import { testGroup } from "quorate/testing";
 *
 * const group = await testGroup({ instances: 3 });
 * for (const store of group.stores) store.schedule("0 3 * * *", "report", () => console.log("once"));
 * await group.advance("24h");
 * await group.close();
 * ```
 */
export function testGroup(options?: TestGroupOptions): Promise<TestGroup>;
export async function testGroup(
  options: TestGroupOptions & { readonly stateMachine?: TestMachine<unknown, unknown> } = {},
): Promise<unknown> {
  const settings = settingsOf(options);
  return "stateMachine" in options ? withReplicas(settings, options) : withStores(settings);
}

async function withStores(settings: GroupSettings): Promise<unknown> {
  let standing: { readonly instance: number; readonly undo: () => void } | undefined;
  const group = new Group(settings, {
    newProcess: (plan) => new StoreProcess(plan),
    // The application may have told `defaultStore` where its warnings go.
    ownWarnOf: (instance) => (instance === standing?.instance ? shared.warn : undefined),
    onEnded: (instance) => void (instance === standing?.instance && forgetJobs()),
    onClosing() {
      standing?.undo();
      standing = undefined;
    },
  });
  await group.open();
  const stores = group.instanceNumbers.map((instance) =>
    lastingStore(group.callers, () => group.processOf(instance)),
  );
  return Object.assign(group.controls(), {
    stores: Object.freeze(stores),
    useAsDefault(instance = 0) {
      group.checkInstance(instance);
      standing = { instance, undo: standIn(at(stores, instance)) };
    },
  });
}

async function withReplicas(
  settings: GroupSettings,
  options: { readonly stateMachine?: TestMachine<unknown, unknown> },
): Promise<unknown> {
  const first = machineIn(options);
  const versions = new Map<number, TestMachine<unknown, unknown>>();
  const replicas: LastingReplica[] = [];
  let root: Promise<string> | undefined;
  const group: Group<ReplicaProcess> = new Group(settings, {
    newProcess: (plan) =>
      new ReplicaProcess(plan, {
        stateMachine: versions.get(plan.instance) ?? first,
        directory: async () =>
          join(
            await (root ??= mkdtemp(join(temporaryDirectory() ?? ".", "quorate-"))),
            `${plan.instance}`,
          ),
        attend: (process, call) => group.callers.attend(process, call),
        holdTime: (process, work) => group.holdTime(process, "a call of the state machine", work),
      }),
    onStarted(process) {
      (replicas[process.instance] ??= new LastingReplica(process)).follow(process);
    },
    async onClosed(processes) {
      await allEnded(processes.map((process) => process.close()));
      if (root !== undefined) {
        await rm(await root, { recursive: true, force: true }).catch(ignoreError);
      }
    },
  });
  await group.open();
  const controls = group.controls();
  const restart = controls.restart.bind(controls);
  const checkDeploy = (instance: number): Promise<void> =>
    runSteps(
      group.instanceNumbers.map((each) => versions.get(each) ?? first),
      instance,
      at(replicas, instance),
    );
  await checkDeploy(0).catch(async (error: unknown) => {
    await controls.close();
    throw error;
  });
  return Object.assign(controls, {
    replicas: Object.freeze([...replicas]),
    async restart(instance: number, given?: typeof options) {
      if (given !== undefined) versions.set(instance, machineIn(given));
      await restart(instance);
      if (given !== undefined) await checkDeploy(instance);
    },
  });
}

function machineIn(options: {
  readonly stateMachine?: TestMachine<unknown, unknown>;
}): TestMachine<unknown, unknown> {
  const stateMachine = options?.stateMachine;
  if (stateMachine !== undefined && !isSingle(stateMachine)) return stateMachine;
  return refuse(
    "each instance needs a state machine of its own: as stateMachine, give typed state or a function",
  );
}

/** Makes `store` the default store, until the returned function is called. Throws `invalid_options`. */
function standIn(store: Store): () => void {
  if (shared.standIn !== undefined || shared.opening !== undefined) {
    const remedy =
      shared.standIn === undefined
        ? "close it, or import the module that opens it only after useAsDefault"
        : "close the test group that has called useAsDefault before";
    throw new RaftError("invalid_options", `there is a default store already: ${remedy}`);
  }
  const { warn, onForming, hooks, hooksContext } = shared;
  shared.standIn = store;
  const withdraw = announceDefault(store);
  return () => {
    withdraw();
    forgetJobs();
    Object.assign(shared, { standIn: undefined, warn, onForming, hooks, hooksContext });
  };
}

/** Ends the jobs of `schedule`, so that a module that is loaded anew begins as in a new process. */
function forgetJobs(): void {
  for (const job of shared.jobs.values()) void job.stop();
}
