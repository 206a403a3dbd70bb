// The ways in which the applications of these tests end. `ends.ts` says what comes of each.
// oxlint-disable unicorn/no-process-exit -- these exits are what the tests are about
import { randomBytes } from "node:crypto";
import { createServer } from "node:http";

const send = (signal) => () => process.kill(process.pid, signal);

function onSigterm(handler) {
  process.once("SIGTERM", handler);
  return send("SIGTERM");
}

const ends = {
  exit: () => () => process.exit(3),
  "server.close": () => {
    const server = createServer().listen(0, "127.0.0.1");
    return onSigterm(() => server.close(() => process.exit()));
  },
  "exit in a handler": () => onSigterm(() => process.exit(4)),
  exception: () => () => {
    throw new Error("the application has a bug");
  },
  rejection: () => () => void Promise.reject(new Error("the application has a bug")),
  SIGTERM: () => send("SIGTERM"),
  SIGINT: () => send("SIGINT"),
  "store.close": (close) => onSigterm(() => void close().then(() => process.exit())),
};

/** Installs the handlers that the end `name` needs, and returns the function that brings it about. */
export function prepareEnd(name, close) {
  return ends[name](close);
}

/**
 * Keeps this process out of the machine's register of processes, and from reading it. As on a machine of its
 * own, nobody can then tell that it has ended. `onUsed` is called when the library first asks for its name.
 */
export function hideProcess(onUsed) {
  let name;
  globalThis[Symbol.for("quorate.localProcesses.1")] = {
    get self() {
      if (name === undefined) onUsed();
      return (name ??= `${process.pid}-0-${randomBytes(8).toString("hex")}`);
    },
    stateOf: () => "unknown",
    outlivedBy() {},
  };
}
