import { resolve } from "node:path";
import {
  type MemberStart,
  runMember,
  type RunningMember,
  type StorePlatform,
} from "@quorate/coordinate";
import { assert } from "@quorate/core";
import type { Instance } from "@quorate/forming";
import {
  type ClaimedDirectory,
  discovers,
  machineUptime,
  type Proxies,
  startInstance,
  startMember,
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
export interface ApplicationPorts extends Partial<
  Pick<MemberStart, "onInstance" | "afterProposers">
> {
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

/** Starts the member that `options` describe on the current thread. Rejects as `openStore` does. */
export async function runHere(
  options: AnyStoreOptions,
  ports: ApplicationPorts,
): Promise<ApplicationMember> {
  const { history, formatMax, callTimeoutMs, signal } = options;
  const { platform, applicationId, afterProposers } = ports;
  const overview = new GroupOverview(platform.clock);
  const limits = { objectBytesMax: storeObjectBytesMax(), history, formatMax, callTimeoutMs };
  const running = await runMember(
    { platform, applicationId, uptime: machineUptime(), ...limits, signal },
    (program) => {
      const own = {
        stateMachine: program.stateMachine,
        companion: { ...overview.companion(program.companion), afterProposers },
        observer: overview.observer(options.observer),
        leadsAlone: options.leadsAlone ?? program.leadsAlone,
        isMemoryFull: options.isMemoryFull ?? program.isMemoryFull,
      };
      return start({ ...options, ...own }, ports);
    },
  );
  const { observe } = innerOf(running.replica);
  assert(observe !== undefined, "the replica runs on this thread");
  return { ...running, overview, observe };
}

/** Starts the kind of replica that `options` ask for. */
async function start(
  options: AnyStoreOptions & Pick<ReplicaSettings, "stateMachine">,
  ports: ApplicationPorts,
) {
  const { platform, claimed } = ports;
  const { onWaiting } = options;
  if (discovers(options)) {
    const started = await startInstance(options, { ...ports, statusCommand });
    const { instance, dataDir } = started;
    ports.onInstance?.(instance);
    if (onWaiting !== undefined) void tellUntilJoined(instance, onWaiting, platform.clock);
    const replica = await instance.joined;
    const ownDirectory = options.discover === "local" ? undefined : dataDir;
    return { replica, ownDirectory, currentDirectory: async () => started.dataDir };
  }
  const { id = 1, cluster, dataDir } = options;
  const absolute = claimed?.path ?? (dataDir && resolve(dataDir));
  const onClaimed = (): void => onWaiting?.("it is opening its log");
  const replica = await (cluster === undefined
    ? startAlone(dataDir, { ...options, id }, platform.clock, claimed)
    : startMember({ ...options, id, cluster, dataDir }, { claimed, onClaimed, isGuest: true }));
  const currentDirectory = async (): Promise<string | undefined> => absolute;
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
