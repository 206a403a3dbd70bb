// A checkpoint copies pages from the `-wal` file into the database, and syncs both. That would block the event
// loop, so all databases of a process have their checkpoints made by one thread.
import { pathToFileURL } from "node:url";
import { Worker } from "node:worker_threads";

/** How long the thread is kept without work, in milliseconds. */
const idleMs = 10_000;

/** It answers each URL in turn. A full disk is no fault, since the pages stay in the `-wal` file. */
const program = `
  const { parentPort } = process.getBuiltinModule("node:worker_threads");
  const { DatabaseSync } = process.getBuiltinModule("node:sqlite");
  parentPort.on("message", (url) => {
    let database, failure = "";
    try {
      database = new DatabaseSync(new URL(url), { timeout: 1000 });
      database.exec("PRAGMA checkpoint_fullfsync = ON; PRAGMA wal_checkpoint(PASSIVE)");
    } catch (error) {
      if (![5, 13].includes(error.errcode & 255)) failure = error.message;
    }
    database?.close();
    parentPort.postMessage(failure);
  });`;

interface Thread {
  readonly worker: Worker;
  /** For each request, the function that takes its failure, which is empty if there was none. */
  readonly waiting: ((failure: string) => void)[];
  idleTimer: NodeJS.Timeout | undefined;
}

let thread: Thread | undefined;

/** Makes a checkpoint of the database at `path`, as far as its readers allow. Rejects if SQLite or the thread fails. */
export async function checkpoint(path: string): Promise<void> {
  const { worker, waiting, idleTimer } = (thread ??= startThread());
  clearTimeout(idleTimer);
  worker.ref();
  // Without the mode, a file that was deleted would be created again.
  // oxlint-disable-next-line unicorn/require-post-message-target-origin -- a thread has no origin
  worker.postMessage(`${pathToFileURL(path).href}?mode=rw`);
  const failure = await new Promise<string>((resolve) => void waiting.push(resolve));
  if (failure !== "") throw new Error(`a checkpoint has failed: ${failure}`);
}

function startThread(): Thread {
  const worker = new Worker(program, { eval: true, execArgv: [] });
  const own: Thread = { worker, waiting: [], idleTimer: undefined };
  const end = (reason: string): void => {
    if (thread === own) thread = undefined;
    for (const answer of own.waiting.splice(0)) answer(reason);
    void worker.terminate();
  };
  worker.on("error", (error) => end(String(error)));
  worker.on("message", (failure: unknown) => {
    // Under `node --watch`, the thread also sends an object for each module that it loads.
    if (typeof failure !== "string") return;
    own.waiting.shift()?.(failure);
    if (own.waiting.length > 0) return;
    worker.unref();
    own.idleTimer = setTimeout(end, idleMs, "its thread has ended").unref();
  });
  return own;
}
