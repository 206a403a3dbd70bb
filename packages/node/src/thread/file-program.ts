import type * as fileSystem from "node:fs";
import type * as threads from "node:worker_threads";

/** What a thread for files is started with. */
export interface FilePorts {
  /** Carries one request at a time, and then its reply. The first reply says that the thread runs. */
  readonly port: threads.MessagePort;
  /**
   * Set to 1 after a request on the port, and to 2 after one in `figures`. A thread wakes from `Atomics.wait`
   * sooner than from its event loop.
   */
  readonly signal: Int32Array;
  /** The descriptor, start, length and position of a `write` from the same memory as the last one. */
  readonly figures: Float64Array;
}

/** The name of a function of `node:fs`, followed by its arguments. */
type FileRequest = readonly [name: string, ...args: unknown[]];

/** The figures of a file, of a name in a directory or of a file system. */
export interface FileFacts {
  readonly isRegular: boolean | undefined;
}

/** A result, or the fields of an error: a copy of the error itself would lose its code. */
export type FileReply =
  | number
  | string
  | undefined
  | { readonly result: FileFacts | (FileFacts | string)[] }
  | { readonly error: { readonly message: string } };

/** What a function of `node:fs` returns, as far as it matters here. */
interface Found {
  isFile?(): boolean;
}

/** Returns the program of a thread for files. */
export function fileProgram(): string {
  return `(${String(serveFiles)})(require("node:fs"), require("node:worker_threads"))`;
}

/** Makes the calls that arrive, for ever. It is evaluated from its text, so it uses nothing around it. */
function serveFiles(fs: typeof fileSystem, worker: typeof threads): void {
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- `FileWorker` passes it
  const { port, signal, figures } = worker.workerData as FilePorts;
  /** A copy of an object has neither its methods nor, in Bun, the fields of its prototype. */
  const fieldsOf = (from: object, names: string): object =>
    Object.fromEntries(
      names
        .split(" ")
        .flatMap((name): [string, unknown][] =>
          name in from ? [[name, Reflect.get(from, name)]] : [],
        ),
    );
  const factsOf = (found: Found): FileFacts => ({
    isRegular: found.isFile?.(),
    ...fieldsOf(
      found,
      "name size mtimeMs nlink dev ino mode uid gid type bsize frsize blocks bfree bavail files ffree",
    ),
  });
  const entryOf = (found: Found | string): FileFacts | string =>
    typeof found === "string" ? found : factsOf(found);
  let memory: unknown;
  const nextRequest = (): FileRequest => {
    while (Atomics.load(signal, 0) === 0) Atomics.wait(signal, 0, 0);
    if (Atomics.exchange(signal, 0, 0) === 2) {
      return ["write", figures[0], memory, figures[1], figures[2], figures[3]];
    }
    // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- the request precedes the signal
    const { message } = worker.receiveMessageOnPort(port) as { message: FileRequest };
    if (message[0] === "write") memory = message[2];
    return message;
  };
  for (let reply: FileReply; ;) {
    port.postMessage(reply);
    const [name, ...args] = nextRequest();
    // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- `FileFunctions` lists the names
    const call = Reflect.get(fs, `${name}Sync`) as (
      ...given: unknown[]
    ) => number | string | undefined | Found | (Found | string)[];
    try {
      const result = call(...args);
      if (typeof result !== "object") reply = result;
      else reply = { result: Array.isArray(result) ? result.map(entryOf) : factsOf(result) };
    } catch (error) {
      const fields = fieldsOf(new Object(error), "message code errno syscall path dest");
      reply = { error: { message: String(error), ...fields } };
    }
  }
}
