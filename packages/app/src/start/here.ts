import { resolve } from "node:path";
import {
  type Departing,
  runMember,
  type RunningMember,
  type StartedReplica,
  type StorePlatform,
  type StoreProgram,
} from "@quorate/coordinate";
import { assert } from "@quorate/core";
import type { Instance } from "@quorate/forming";
import {
  type ClaimedDirectory,
  discovers,
  machineUptime,
  type Proxies,
  startGuest,
  startInstance,
  storeObjectBytesMax,
  type Warn,
} from "@quorate/node";
import { type Clock, innerOf, type Observe, Scope } from "@quorate/runtime";
import { GroupOverview } from "@quorate/server/internal";
import { startAlone } from "./alone.ts";
import type { AnyStoreOptions, ReplicaSettings } from "./options.ts";
import { statusCommand } from "./status-command.ts";

/** How often an instance that has yet to join says what it waits for, in milliseconds. */
const tellMs = 500;

/** What the member of an application needs from the thread on which it runs. */
export interface ApplicationPorts {
  readonly platform: StorePlatform;
  readonly warn: Warn;
  /** A positive integer that identifies the application's process. */
  readonly applicationId: number;
  /** The member's directory, if the caller has already locked it. */
  readonly claimed?: ClaimedDirectory | undefined;
  /** The application's main file, if it runs on another thread. */
  readonly programPath?: string | undefined;
  /** The application's proxies, if it runs on another thread. */
  readonly proxies?: Proxies | undefined;
  /** Called as soon as there is an instance, before it has joined. */
  readonly onInstance?: (instance: Departing) => void;
  /** Present if the application runs on another thread: see `InnerCompanion`. */
  readonly afterProposers?: (then: () => void) => void;
}

/** The member of an application, on whichever thread it runs. */
export interface ApplicationMember extends RunningMember {
  readonly overview: GroupOverview;
  readonly observe: Observe;
  /**
   * The member's directory, if holding its lock proves that every earlier holder has ended. In a local
   * group, a directory may pass from one running process to another.
   */
  readonly ownDirectory: string | undefined;
  /** Resolves with the directory that has the member's log at this moment, unless the log is in memory. */
  readonly currentDirectory: () => Promise<string | undefined>;
}

/** Where a member keeps its files. */
type Directories = Pick<ApplicationMember, "ownDirectory" | "currentDirectory">;

/** Starts the member that `options` describe on the current thread. Rejects as `openStore` does. */
export async function runHere(
  options: AnyStoreOptions,
  ports: ApplicationPorts,
): Promise<ApplicationMember> {
  const { history, formatMax, callTimeoutMs, signal } = options;
  const { platform, applicationId } = ports;
  const overview = new GroupOverview(platform.clock);
  const limits = { objectBytesMax: storeObjectBytesMax(), history, formatMax, callTimeoutMs };
  let directories: Directories | undefined;
  const running = await runMember(
    { platform, applicationId, uptime: machineUptime(), ...limits, signal },
    async (program) => {
      const { afterProposers } = ports;
      const companion = { ...overview.companion(program.companion), afterProposers };
      const started = await start(options, ports, {
        stateMachine: program.stateMachine,
        companion,
        observer: overview.observer(options.observer),
        leadsAlone: options.leadsAlone ?? program.leadsAlone,
        isMemoryFull: options.isMemoryFull ?? program.isMemoryFull,
      });
      directories = started;
      return started;
    },
  );
  assert(directories !== undefined, "a member that runs was started");
  const { ownDirectory, currentDirectory } = directories;
  const observe = innerOf(running.replica).observe;
  assert(observe !== undefined, "the replica runs on this thread");
  return {
    ...running,
    overview,
    observe,
    ownDirectory,
    currentDirectory,
  };
}

/** Starts the kind of replica that `options` ask for, with the store's `own` options on top. */
async function start(
  options: AnyStoreOptions,
  { platform, claimed, programPath, proxies, onInstance }: ApplicationPorts,
  own: StoreProgram & Pick<ReplicaSettings, "observer">,
): Promise<StartedReplica & Directories> {
  const { onWaiting } = options;
  if (discovers(options)) {
    const setting = { claimed, programPath, proxies, statusCommand };
    const started = await startInstance({ ...options, ...own }, setting);
    const { instance, dataDir } = started;
    onInstance?.(instance);
    if (onWaiting !== undefined) void tellUntilJoined(instance, onWaiting, platform.clock);
    const replica = await instance.joined;
    const ownDirectory = options.discover === "local" ? undefined : dataDir;
    return { replica, ownDirectory, currentDirectory: async () => started.dataDir };
  }
  const { id = 1, cluster, dataDir } = options;
  const absolute = dataDir && resolve(dataDir);
  const settings = { ...options, ...own, id };
  const replica = await (cluster === undefined
    ? startAlone(claimed ?? dataDir, settings, platform.clock)
    : startGuest({ ...settings, cluster, dataDir }, claimed, () =>
        onWaiting?.("it is opening its log"),
      ));
  const currentDirectory = async (): Promise<string | undefined> => claimed?.path ?? absolute;
  return { replica, ownDirectory: dataDir, currentDirectory, isAlone: cluster === undefined };
}

/** Tells `onWaiting` what `instance` waits for, until it has joined its group or failed to. */
async function tellUntilJoined(
  instance: Pick<Instance<never, unknown>, "status"> & { readonly joined: Promise<unknown> },
  onWaiting: (waitsFor: string) => void,
  clock: Clock,
): Promise<void> {
  const scope = new Scope(clock);
  const stop = (): void => scope.stop();
  instance.joined.then(stop, stop);
  for (; scope.isRunning; await scope.sleep(tellMs, { keepAlive: false })) {
    onWaiting(instance.status().waitsFor ?? "it is starting");
  }
}
