import { connectStore, type ConnectStoreOptions } from "@quorate/client";
import {
  announceDefault,
  beforeClose,
  hooksOf,
  noteDefaultOpener,
  type Store,
} from "@quorate/coordinate";
import { hasCode, RaftError } from "@quorate/core";
import {
  captureContext,
  checkTracer,
  type DiscoverOptions,
  guardedListener,
  hostName,
  loadSpanHook,
  networkInterfaces,
  orTemporary,
  prepareVariables,
  UnfakedClock,
  warnOfSetting,
  warnThrough,
} from "@quorate/node";
import { Scope } from "@quorate/runtime";
import {
  type InstanceConfig,
  type MemberConfig,
  planOf,
  type StorePlan,
  userOf,
} from "./environment.ts";
import { openMember } from "./member.ts";
import { absentStore, isBuilding } from "./next.ts";
import { type MemberStore, openMemberStore, type OpenStoreOptions } from "./open-store.ts";
import { visit, type Visitor } from "./scripts/visitor.ts";
import { openServed } from "./served-member.ts";
import { onError, shared } from "./shared.ts";
import { warnOfLateOptions, warnOfOtherOptions, warnOfUnplanned } from "./unused-settings.ts";
import { misconfigured, type ProcessEnvironment, variable } from "./variables.ts";

/** How long `defaultStore` waits for a directory, which the process that this one replaces may still have. */
export const claimWaitMs = 30_000;

/**
 * Options of `defaultStore`, which add to what the environment variables say.
 *
 * `discover` is used only if the variables name no group, `mayFound` only if they do not forbid
 * founding one, and `backup` and `backupIntervalMs` only if their variables are not set. These must
 * be given before the store begins to open, which the first call of `schedule` also causes. A warning
 * names each option that is not used.
 */
export type DefaultStoreOptions = Pick<OpenStoreOptions, "onError" | "tracer"> &
  Partial<
    Pick<DiscoverOptions, "discover" | "mayFound" | "onForming" | "backup" | "backupIntervalMs">
  >;

/**
 * Opens the store that the environment variables describe:
 *
 * - With `QUORATE_DISCOVER`, this process is an instance of a group that forms itself.
 * - With `QUORATE_CLUSTER`, it is a member of a group with a fixed list of members.
 * - With `QUORATE_ENDPOINTS`, it is a client of a group that runs elsewhere.
 *
 * If another program is running with the same data directory, this process is taken for a script,
 * and becomes a client of that instance.
 *
 * For that, the instance must be ready, and have the same `QUORATE_DISCOVER` and `QUORATE_CLUSTER_ID`.
 * The script also needs a file or an argument of its own. Otherwise this process waits for the
 * directory, as the instance's replacement would. `connectStore` can reach an instance too, with the
 * endpoint `dir:PATH`.
 *
 * If the instance ends, the script may take over its directory. It gives the directory back to the
 * restarted application, unless the script has scheduled jobs, listens on a port or is suspended.
 *
 * If the member in this process fails for good, the process exits with status 1 after 15 seconds,
 * unless the program closes the store by then, or listens to the events of its replica.
 *
 * All calls return the same store until that store is closed, even if the process has loaded this
 * library more than once. Rejects as `openStore` does: with `invalid_options` if none of the
 * variables is set, and with `locked` if other processes still use the data directory after 30
 * seconds.
 *
 * `options` are for what variables cannot express. `onError` receives the warnings of this store and of
 * `schedule`, and `onForming` receives the events of a group that forms itself. These two and `tracer` take
 * effect in whichever call they are given, even if the store is already open, and its jobs are scheduled.
 */
export async function defaultStore(options?: DefaultStoreOptions): Promise<Store> {
  adopt(options ?? {});
  if (options?.tracer !== undefined) shared.spanHook = await loadSpanHook(options.tracer, onError);
  const scope = new Scope(new UnfakedClock(), undefined, claimWaitMs);
  for (; ; await scope.sleep(250)) {
    try {
      return traced(await tryDefaultStore());
    } catch (error) {
      if (!hasCode(error, "locked") || scope.isOverdue()) throw error;
    }
  }
}

function traced(store: Store): Store {
  if (shared.spanHook !== undefined) hooksOf(store).set("spans", shared.spanHook);
  return store;
}

/** Throws `invalid_options`. A module that is evaluated again may repeat what it has said. */
function adopt(options: DefaultStoreOptions): void {
  const {
    onError: handler,
    onForming,
    tracer,
    discover,
    mayFound,
    backup,
    backupIntervalMs,
    ...others
  } = options;
  if (typeof options === "object") warnOfOtherOptions(others);
  else warnOfSetting("defaultStore ignores its argument, which must be an object of options");
  const warn = handler === undefined ? shared.warn : warnThrough(handler);
  if (onForming !== undefined && typeof onForming !== "function") {
    throw misconfigured("onForming must be a function");
  }
  checkTracer(tracer);
  const hooks = {
    ...(discover !== undefined && { discover }),
    ...(mayFound !== undefined && { mayFound }),
    ...(backup !== undefined && { backup }),
    ...(backupIntervalMs !== undefined && { backupIntervalMs }),
  };
  const added = Object.keys(hooks).find((name) => !(name in (shared.hooks ?? {})));
  if (added !== undefined && shared.opening !== undefined) {
    throw misconfigured(`give ${added} to defaultStore before any other call of it or of schedule`);
  }
  if (shared.opening !== undefined) warnOfLateOptions(hooks, shared.hooks ?? {});
  shared.warn = warn;
  if (onForming !== undefined) shared.onForming = guardedListener(onForming, onError);
  if (Object.keys(hooks).length > 0) shared.hooksContext = captureContext();
  shared.hooks = { ...shared.hooks, ...hooks };
}

/**
 * Opens the default store as `defaultStore` does, but without waiting for a locked directory. If
 * the environment variables are wrong, it throws instead of rejecting.
 */
export function tryDefaultStore(): Promise<Store> {
  noteDefaultOpener(defaultStore);
  if (shared.standIn !== undefined) return Promise.resolve(shared.standIn);
  if (shared.opening !== undefined) return shared.opening;
  prepareVariables();
  const here = {
    variables: process.env,
    hostname: hostName(),
    get addresses(): string[] | undefined {
      return networkInterfaces()?.map(({ address }) => address);
    },
  };
  const isAbsent = isBuilding() && variable(here, "ENDPOINTS") === undefined;
  if (isAbsent) return Promise.resolve(absentStore());
  const plan = planOf(here, shared.hooks);
  const opening = shared.hooksContext?.(() => open(here, plan)) ?? open(here, plan);
  shared.opening = opening.then(
    (store) => {
      const withdraw = announceDefault(store);
      beforeClose(store.raw, () => {
        withdraw();
        forget();
      });
      return traced(store);
    },
    (error: unknown) => {
      shared.opening = undefined;
      throw error;
    },
  );
  return shared.opening;
}

function forget(): void {
  shared.opening = undefined;
  shared.standsBy = false;
  // A job that is still waiting for the store would open it again.
  for (const job of shared.jobs.values()) void job.stop();
}

async function open(here: ProcessEnvironment, plan: StorePlan): Promise<Store> {
  const { tokenFile } = plan;
  warnOfUnplanned(plan, shared.hooks);
  if ("client" in plan) return connectStore({ ...plan.client, onError });
  const configs = "instance" in plan ? [await placed(plan.instance)] : plan.candidates;
  const openOwn: Visitor["openOwn"] = (directory, signal, isStandIn) => {
    const own = configs.filter(({ options }) => options.dataDir === directory);
    return openFirstFree(here, own, tokenFile, { signal, isStandIn });
  };
  try {
    return await openFirstFree(here, configs, tokenFile, {});
  } catch (refusal) {
    if (!(refusal instanceof RaftError) || refusal.code !== "locked") throw refusal;
    const places = configs.map(({ options }) => options);
    const user = (): ConnectStoreOptions["user"] => userOf(here);
    const hasJobs = (): boolean => shared.jobs.size > 0;
    return visit({ places, refusal, user, openOwn, hasJobs, warn: onError, claimWaitMs });
  }
}

/** `config` with the directory that the instance really uses. */
async function placed(config: InstanceConfig): Promise<InstanceConfig> {
  const { options, isAnyDirectoryRight } = config;
  const dataDir = isAnyDirectoryRight ? await orTemporary(options.dataDir) : options.dataDir;
  return { ...config, options: { ...options, dataDir } };
}

/** Opens the instance, or the first of some fixed members whose directory is free. */
async function openFirstFree(
  here: ProcessEnvironment,
  configs: readonly (InstanceConfig | MemberConfig)[],
  tokenFile: string | undefined,
  added: Pick<OpenStoreOptions, "signal" | "isStandIn">,
): Promise<MemberStore> {
  const onForming: DiscoverOptions["onForming"] = (event) => shared.onForming?.(event);
  for (const config of configs) {
    if ("isAnyDirectoryRight" in config) {
      return openServed(
        { ...config, options: { ...config.options, ...added } },
        tokenFile,
        ({ options }) => openMemberStore({ ...options, onError, onForming }, true),
      );
    }
    try {
      return await openServed(
        { ...config, options: { ...config.options, ...added } },
        tokenFile,
        (own) => openMember(here, own, onError),
      );
    } catch (error) {
      if (!hasCode(error, "locked")) throw error;
    }
  }
  const directories = configs.map(({ options }) => options.dataDir).join(", ");
  throw new RaftError(
    "locked",
    `other processes use ${directories}: QUORATE_CLUSTER needs an address for each process`,
  );
}
