// A *stand-in* is a process that has taken over the data directory of an instance that has ended, until the
// instance is back. It was a client of that instance, and has no jobs and no port. Such a client may be a
// worker that succeeds its instance, or a script that outlives it. Nothing tells the two apart, so it takes the
// directory, and gives that back if the instance's program returns. Whoever wants the directory sends its label
// to the stand-in's socket, and gets that instance's.
//
// A stand-in still ends when its work is done. For that it needs the store's thread, and starts one even
// with `QUORATE_THREAD=0`. A suspended one cannot give the directory back, and 0.4.0 does not ask for it.
import { hasCode, ignoreError, orElse, RaftError } from "@quorate/core";
import { connectInDirectory, listenInDirectory, UnfakedClock } from "@quorate/node";
import { type AbortSignalLike, Scope } from "@quorate/runtime";
import { kinshipOf } from "./label.ts";

/** How long a stand-in may take to leave its group, in milliseconds. */
export const yieldMs = 30_000;
/** How long either side waits for the other, in milliseconds. */
const answerMs = 2000;

/**
 * Calls `onReturn` whenever a process asks for `directory` that is no script for the instance with `label`.
 * Resolves and rejects as `listenInDirectory` does.
 */
export function listenForReturn(
  directory: string,
  label: string,
  onReturn: () => void,
): Promise<() => Promise<void>> {
  return listenInDirectory(directory, "standin", (socket) => {
    const hangUp = (): void => void socket.destroy();
    socket.unref().setTimeout(answerMs, hangUp).on("error", hangUp);
    socket.once("data", (other) => {
      socket.end(label);
      if (kinshipOf(label, String(other)) !== "script") onReturn();
    });
  });
}

/**
 * Asks a stand-in for `directory`, and rejects with `locked` while that has yet to leave. If `label` is that
 * of a script, the stand-in stays, and the result is the label of the instance that it stands in for.
 */
export async function dismissStandIn(
  directory: string,
  label: string,
): Promise<string | undefined> {
  const { socket, pid } = (await connectInDirectory(directory, "standin").catch(ignoreError)) ?? {};
  if (socket === undefined) return undefined;
  const original = await new Promise<string | undefined>((resolve) => {
    const giveUp = (): void => resolve(undefined);
    socket.setTimeout(answerMs, giveUp).on("error", giveUp).on("end", giveUp);
    socket.on("data", (answer) => resolve(String(answer))).write(label);
  });
  socket.destroy();
  if (original !== undefined && kinshipOf(original, label) === "script") return original;
  throw new RaftError(
    "locked",
    `process ${String(pid)} has yet to give ${directory} back: end that process if this lasts`,
  );
}

/** Calls `open` once no stand-in has `directory`, for a program that cannot be a client. */
export async function afterStandIn<Result>(
  directory: string,
  signal: AbortSignalLike | undefined,
  open: () => Promise<Result>,
): Promise<Result> {
  const scope = new Scope(new UnfakedClock(), undefined, yieldMs);
  // No group has this label.
  const isHeld = (): Promise<boolean> =>
    dismissStandIn(directory, "any").then(() => false, orElse(true));
  for (; !scope.isOverdue(); await scope.sleep(250)) {
    if (signal?.aborted !== true && (await isHeld())) continue;
    try {
      return await open();
    } catch (error) {
      if (!hasCode(error, "locked") || !(await isHeld())) throw error;
    }
  }
  return open();
}
