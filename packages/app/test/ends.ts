import type { ProcessExit } from "../../../scripts/processes/subprocess.ts";

/** One of the ways to end that `ends.mjs` has, and how a process without a store exits by it. */
export interface End {
  readonly name: string;
  readonly exit: ProcessExit;
}

export const ends: readonly End[] = [
  { name: "exit", exit: { status: 3, signal: null } },
  { name: "server.close", exit: { status: 0, signal: null } },
  { name: "exit in a handler", exit: { status: 4, signal: null } },
  { name: "exception", exit: { status: 1, signal: null } },
  { name: "rejection", exit: { status: 1, signal: null } },
  { name: "SIGTERM", exit: { status: null, signal: "SIGTERM" } },
  { name: "SIGINT", exit: { status: null, signal: "SIGINT" } },
  { name: "store.close", exit: { status: 0, signal: null } },
];
