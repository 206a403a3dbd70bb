// A process that finds its data directory in use is a script, the successor of the process there, or a second
// instance that was given the same directory by mistake. Only a script is to become a client.
//
// If the instance is leaving, is not ready or has no socket, a script waits until it can become a client, or
// a member. `defaultStore()` eventually rejects with `locked`, whereas `schedule` warns and keeps waiting.
//
// A process with the instance's command line counts as its successor, and waits for the directory. If a
// successor was taken for a script, and has jobs or a port, it takes the directory once that is free. For
// other clients, see stand-in.ts.
import { connectStore, type ConnectStoreOptions } from "@quorate/client";
import { endpointIn, relayOf } from "@quorate/client/internal";
import type { HookedRawStore, Store } from "@quorate/coordinate";
import {
  assert,
  hasCode,
  ignoreError,
  inSection,
  messageOf,
  punctuated,
  RaftError,
} from "@quorate/core";
import {
  connectInDirectory,
  GuestClock,
  UnfakedClock,
  unlessRefused,
  type Warn,
} from "@quorate/node";
import { Alerts, Scope, whenAborted, whenChanged } from "@quorate/runtime";
import type { AnyStoreOptions } from "../start/options.ts";
import { kinshipOf, labelOf } from "./label.ts";
import { dismissStandIn, listenForReturn, yieldMs } from "./stand-in.ts";

/** How long an instance has to say that it is ready, and not leaving, in milliseconds. */
const answerMs = 2000;
/** How often a client looks whether its instance still runs, in milliseconds. */
const lookMs = 500;
/** For how many looks it must be gone. A restart in place takes less, and disturbs nobody. */
const goneLookCount = 4;

/** A process whose data directories are all in use. */
export interface Visitor {
  /** The members that it could have been. */
  readonly places: readonly (AnyStoreOptions & { readonly dataDir: string })[];
  /** Why it is none of them. */
  readonly refusal: RaftError;
  /** As whom it logs in, as a client. Throws `invalid_options`. */
  readonly user: () => ConnectStoreOptions["user"];
  /** Tries again to be the member in `directory`. That of a stand-in lets the process end. */
  readonly openOwn: (directory: string, signal: AbortSignal, isStandIn: boolean) => Promise<Store>;
  readonly hasJobs: () => boolean;
  readonly warn: Warn;
  /** How long a process waits for a directory before it says so, in milliseconds. */
  readonly claimWaitMs: number;
}

/**
 * Opens a client of the first member for which this process is a script. Rejects with `locked`, and the
 * reason, if there is none for now.
 */
export async function visit(visitor: Visitor): Promise<Store> {
  let reason = "";
  for (const place of visitor.places) {
    try {
      return await clientOf(place, visitor);
    } catch (error) {
      if (hasCode(error, "invalid_options")) throw error;
      reason = error instanceof RaftError ? error.reason : messageOf(error);
    }
  }
  const { refusal } = visitor;
  const message =
    `${punctuated(refusal.reason)} If this process is a script, it cannot connect to the instance there, ` +
    `because ${reason}`;
  throw new RaftError("locked", message, { cause: refusal });
}

async function clientOf(place: Visitor["places"][number], visitor: Visitor): Promise<Store> {
  const { user, warn } = visitor;
  const original = await dismissStandIn(place.dataDir, labelOf(place));
  const { socket, label } = await connectInDirectory(place.dataDir);
  socket.destroy();
  const kinship = kinshipOf(label, labelOf(place));
  if (kinship !== "script") {
    throw new RaftError(
      "locked",
      kinship === "other-group"
        ? "that instance belongs to another group: its QUORATE_DISCOVER or QUORATE_CLUSTER_ID differs"
        : "it has the same command line as that instance: run the script from another file, or give it " +
            "an argument",
    );
  }
  const endpoints = [endpointIn(place.dataDir)];
  const store = await connectStore({ endpoints, user: user(), onError: warn });
  try {
    await checkReady(store);
    follow(store, place.dataDir, original ?? label, visitor).catch(warn);
    return store;
  } catch (error) {
    await store.close();
    throw new RaftError("locked", `that instance is not ready (${messageOf(error)})`, {
      cause: error,
    });
  }
}

/** An instance that leaves is not ready, and one that exits does not answer. */
async function checkReady({ raw }: Store): Promise<void> {
  const relay = relayOf(raw);
  assert(relay !== undefined, "a client has a relay");
  const { signal } = new AbortController();
  const request = { method: "GET", path: "/readyz", headers: {}, signal } as const;
  const { body } = await relay({ ...request, timeoutMs: answerMs });
  if (!(body instanceof Uint8Array)) body.destroy();
}

/**
 * Looks after a client until it closes, without keeping the process alive. If the instance ends, this
 * process takes its place, as it would have if it had waited for the directory. `label` is the instance's.
 */
async function follow(
  store: Store,
  directory: string,
  label: string,
  visitor: Visitor,
): Promise<void> {
  const { warn, claimWaitMs } = visitor;
  const { closeHooks }: Partial<HookedRawStore> = store.raw;
  assert(closeHooks !== undefined, "a client has close hooks");
  const closing = new AbortController();
  let own: Promise<void> | undefined;
  // The client gives up its locks through its own member, so that closes last.
  closeHooks.append(async () => {
    closing.abort();
    if (own === undefined) return;
    // This wait keeps the process alive, which the member of a stand-in does not.
    await new Scope(new UnfakedClock()).within(yieldMs, own.catch(ignoreError));
    await own.catch(ignoreError);
  });
  const clock = new GuestClock();
  const scope = new Scope(clock, closing.signal);
  const lasting = new Alerts({ afterMs: claimWaitMs }, clock);
  const gone = new Alerts({ afterCount: goneLookCount });
  const failures = new Alerts(whenChanged);
  for (let missCount = 0; scope.isRunning; await scope.sleep(lookMs, { keepAlive: false })) {
    const found = await connectInDirectory(directory).catch(ignoreError);
    found?.socket.destroy();
    missCount = found === undefined ? missCount + 1 : 0;
    if (!scope.isRunning) return;
    if (found !== undefined) {
      gone.clear("");
      if (lasting.note("")) warn(stillClient(directory, found.pid));
    } else if (gone.note("")) warn(instanceGone(directory));
    if (missCount < goneLookCount) continue;
    try {
      await (own = takeOver(directory, label, visitor, closing.signal));
      missCount = 0;
    } catch (error) {
      const isNews = scope.isRunning && !hasCode(error, "locked") && failures.note(String(error));
      if (isNews) warn(error);
    }
  }
}

/** Runs the member in `directory` until `closing` aborts, or until a stand-in is no longer needed. */
async function takeOver(
  directory: string,
  label: string,
  visitor: Visitor,
  closing: AbortSignal,
): Promise<void> {
  const ending = new AbortController();
  const end = (): void => ending.abort();
  const ended = new Promise((resolve) => ending.signal.addEventListener("abort", resolve));
  const unlisten = whenAborted(closing, end);
  const isStandIn = !isService(visitor);
  let removeSocket: (() => Promise<void>) | undefined;
  try {
    if (isStandIn) removeSocket = await listenForReturn(directory, label, end);
    const own = await visitor.openOwn(directory, ending.signal, isStandIn);
    visitor.warn(tookOver(directory));
    await ended;
    await own.close().catch(visitor.warn);
  } catch (error) {
    if (!ending.signal.aborted) throw error;
  } finally {
    unlisten();
    await removeSocket?.();
  }
}

/** Whether this process is surely meant to go on running, and so keeps a directory that it has taken. */
function isService({ hasJobs }: Visitor): boolean {
  const resources = unlessRefused(() => process.getActiveResourcesInfo()) ?? [];
  return hasJobs() || resources.includes("TCPServerWrap");
}

function stillClient(directory: string, pid: number): RaftError {
  return new RaftError(
    "locked",
    `this process is a client of process ${pid}, which uses ${directory}. That is normal for a ` +
      "script. If this process is meant to be an instance, give it a QUORATE_DATA_DIR of its own, or " +
      "set QUORATE_DISCOVER=local to let the processes of one machine share the directory",
  );
}

function instanceGone(directory: string): RaftError {
  return inSection(
    "the-data-directory-is-in-use",
    new RaftError(
      "unavailable",
      `this process is a client of the instance in ${directory}, which has ended. This process tries ` +
        "to take its place, and calls wait until an instance runs there again",
    ),
  );
}

function tookOver(directory: string): RaftError {
  return new RaftError(
    "locked",
    `this process is now the instance in ${directory}, and its calls work again. They still pass ` +
      "through the socket there, which is slower: restart this process when that is convenient",
  );
}
