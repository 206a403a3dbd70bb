// A client without jobs or a port may be a worker that succeeds its instance, or a script that outlives
// it. Nothing tells the two apart, so it takes the directory, and gives that back if the instance's program
// returns. That program sends its label to the stand-in's socket, and any answer means that it should wait.
import { RaftError } from "@quorate/core";
import { connectInDirectory, listenInDirectory } from "@quorate/node";
import { kinshipOf } from "./label.ts";

/** How long either side waits for the other, in milliseconds. */
const answerMs = 2000;

/**
 * Calls `onReturn` whenever the program with `label` asks for `directory`. Resolves and rejects as
 * `listenInDirectory` does.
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
      const hasReturned = kinshipOf(label, String(other)) === "same-program";
      socket.end(hasReturned ? "wait" : "");
      if (hasReturned) onReturn();
    });
  });
}

/** Reclaims `directory`. Rejects with `locked` if its holder stands in for the program with `label`. */
export async function dismissStandIn(directory: string, label: string): Promise<void> {
  const { socket, pid } =
    (await connectInDirectory(directory, "standin").catch(() => undefined)) ?? {};
  if (socket === undefined) return;
  const mustWait = await new Promise<boolean>((resolve) => {
    const wait = (): void => resolve(true);
    socket.setTimeout(answerMs, wait).on("error", wait).on("data", wait);
    socket.on("end", () => resolve(false)).write(label);
  });
  socket.destroy();
  if (mustWait) {
    throw new RaftError("locked", `process ${String(pid)} has yet to give the directory back`);
  }
}
