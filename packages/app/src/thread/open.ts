import { MemberConnection } from "@quorate/coordinate";
import { hasCode, inSection, messageOf, processWide, RaftError, shortened } from "@quorate/core";
import {
  booleanOf,
  checkInstanceOptions,
  claimDirectory,
  type ClaimedDirectory,
  claimFolder,
  currentProxies,
  discovers,
  environmentVariable,
  leaveAtExit,
  leaveAtSignals,
  LinkedThread,
  memberSecretsOf,
  memberTlsOf,
  secretsIn,
  type Warn,
} from "@quorate/node";
import { allEnded, checkWanted } from "@quorate/runtime";
import type { ApplicationMember, ApplicationPorts } from "../start/here.ts";
import type { AnyStoreOptions } from "../start/options.ts";
import { RemoteOverview } from "./overview.ts";
import type { FilesProtocol, ThreadRequest } from "./protocol.ts";
import { remoteObserve, requestOf, serveHooks, uncrossableOption } from "./request.ts";

/** Whether the member that `options` describe is to have a thread of its own. Throws `invalid_options`. */
export function wantsThread(options: AnyStoreOptions, prefersThread: boolean): boolean {
  // Only a member on a thread can let its process end.
  const thread = options.isStandIn === true || options.thread;
  if (!(thread ?? (prefersThread && isAllowedByVariable()))) return false;
  const name = uncrossableOption(options);
  if (name === undefined || thread === undefined) return name === undefined;
  throw new RaftError(
    "invalid_options",
    `the option ${name} cannot be passed to the store's own thread: leave out either that option or ` +
      "the option thread",
  );
}

function isAllowedByVariable(): boolean {
  const text = environmentVariable("QUORATE_THREAD")?.trim() ?? "";
  const isOn = text === "" || booleanOf(text);
  if (isOn !== undefined) return isOn;
  throw new RaftError(
    "invalid_options",
    `QUORATE_THREAD must be 1, 0, true or false: got ${shortened(text)}`,
  );
}

/**
 * Starts the member that `options` describe on a thread of its own. If no thread can start, it warns, and
 * resolves with undefined. `options` are a result of `withSecretRead`. Rejects as `openStore` does.
 */
export async function runOnThread(
  options: AnyStoreOptions,
  ports: ApplicationPorts,
): Promise<ApplicationMember | undefined> {
  const { signal } = options;
  checkWanted(signal);
  const program = loadProgram();
  const usesS3 =
    discovers(options) && typeof options.backup === "string" && /^s3:/i.test(options.backup);
  const starting = program.then((text) =>
    LinkedThread.start(text, ports.platform.clock, signal, usesS3),
  );
  // This thread has nothing else to do while the other starts.
  const claiming = allEnded([program]).then(() => claim(options));
  const [started, locked] = await Promise.allSettled([starting, claiming]);
  if (locked.status === "rejected") {
    if (started.status === "fulfilled") await started.value.stop();
    throw locked.reason;
  }
  const claimed = locked.value;
  if (started.status === "rejected") {
    await claimed?.release();
    if (hasCode(started.reason, "aborted")) checkWanted(signal);
    if (options.isStandIn === true) throw started.reason;
    warnOfNoThread(ports.warn, started.reason);
    return undefined;
  }
  const thread = started.value;
  const connection = connect(thread, options, { ...ports, claimed });
  const request = {
    ...requestOf(options),
    proxies: usesS3 ? currentProxies() : undefined,
    applicationId: ports.applicationId,
    claimedPath: claimed?.path,
  };
  const running = await connection.open(request, signal);
  return {
    ...running,
    overview: new RemoteOverview(thread.link),
    observe: remoteObserve(thread.link, ports.warn),
    ownDirectory: claimed?.path,
    currentDirectory: () => thread.link.remote<FilesProtocol>().call("currentDirectory", []),
  };
}

async function loadProgram(): Promise<string> {
  const { storeProgram } = await import("./program.ts");
  return storeProgram;
}

/**
 * Returns `options` with their secret as texts, since its file may be a pipe, which can be read only once.
 * Throws `invalid_options`.
 */
export function withSecretRead(options: AnyStoreOptions): AnyStoreOptions {
  if (options.secret === undefined) return options;
  if (discovers(options)) return { ...options, secret: secretsIn(options.secret) };
  return options.cluster === undefined ? options : { ...options, secret: memberSecretsOf(options) };
}

/**
 * Locks the member's directory on this thread. The next process to lock it takes over all that this one
 * holds, so the lock must last until this thread has ended its leases, even if the member's thread dies.
 * The lock of a local group proves nothing of the kind.
 */
async function claim(options: AnyStoreOptions): Promise<ClaimedDirectory | undefined> {
  const { dataDir, signal } = options;
  if (dataDir === undefined) return undefined;
  // The member's thread checks the options too, but wrong ones must leave no directory behind.
  if (!discovers(options)) {
    const { id = 1, cluster } = options;
    if (cluster !== undefined) memberTlsOf({ ...options, id, cluster });
    return claimDirectory(dataDir, signal);
  }
  if (options.discover === "local") return undefined;
  checkInstanceOptions(options);
  return claimFolder(dataDir, signal);
}

/** Connects this thread to `thread`, and lets the member leave when the process ends. */
function connect(
  thread: LinkedThread,
  options: AnyStoreOptions,
  ports: ApplicationPorts,
): MemberConnection<ThreadRequest> {
  const { platform, warn, claimed } = ports;
  const abandoned = new FinalizationRegistry<() => void>((drop) => drop());
  const connection = new MemberConnection<ThreadRequest>(thread.link, {
    clock: platform.clock,
    newAbortController: () => platform.newAbortController(),
    warn,
    mayEnd: !discovers(options) && countOf(options.cluster) <= 1,
    isStandIn: options.isStandIn,
    commandBytesMax: options.raft?.commandBytesMax,
    callTimeoutMs: options.callTimeoutMs,
    onCollected: (owner, drop) => abandoned.register(owner, drop),
    async release() {
      unlisten();
      await thread.stop();
      await claimed?.release().catch(warn);
    },
  });
  const unlisten = leaveWithProcess(connection, options);
  serveHooks(thread.link, options, warn);
  if (discovers(options) && typeof options.backup === "string") {
    void thread.ended.then(thread.mount.guardExit());
  }
  void thread.ended.then((death) => connection.fail(death));
  return connection;
}

/** Lets the member leave however the process ends, until the returned function is called. */
function leaveWithProcess(
  connection: MemberConnection<ThreadRequest>,
  options: AnyStoreOptions,
): () => void {
  const isInstance = discovers(options);
  if (isInstance && options.leavesAtSignal === false) return () => {};
  const exit = leaveAtExit(connection, isInstance ? options.leaveWaitMs : undefined);
  if (!isInstance) return () => exit.unlisten();
  const unlisten = leaveAtSignals({
    evict: () => void connection.depart("evict"),
    leave: () => connection.depart("leave"),
    finish: () => connection.depart("finish"),
    close: () => connection.depart("close"),
    hasJoined: () => connection.isOpen,
    giveUp: () => exit.giveUp(),
  });
  return () => {
    unlisten();
    exit.unlisten();
  };
}

function countOf(cluster: object | undefined): number {
  return cluster instanceof Map ? cluster.size : Object.keys(cluster ?? {}).length;
}

/** Warns once in a process, however many stores it opens. */
function warnOfNoThread(warn: Warn, cause: unknown): void {
  const told = processWide("noThread", () => ({ isTold: false }));
  if (told.isTold) return;
  told.isTold = true;
  const reason = shortened(messageOf(cause), 200);
  const message =
    `the store runs on the application's thread, since no other could be started (${reason}). So a ` +
    "blocked event loop delays the group, and the store must be closed before the process exits. Allow " +
    "worker threads, as with --allow-worker, or set QUORATE_THREAD=0 to accept this";
  warn(
    inSection(
      "the-stores-thread-does-not-start-or-does-not-respond",
      new RaftError("unavailable", message, { cause }),
    ),
  );
}
