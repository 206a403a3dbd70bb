import { type ChildProcess, fork } from "node:child_process";
import type { Command, Reply, ReplicaConfig } from "./replica-protocol.ts";

/** The compiled program of a replica, for the source as well as for the build. */
const program = new URL("../dist/replica-process.js", import.meta.url);

/** A replica's process, and how to communicate with it. */
export interface ReplicaChannel {
  readonly child: ChildProcess;
  /** Sends a command; the answer has the same id. */
  send(command: Command & { readonly id: number }): void;
  /** Passes all answers to `listener`, which may be set only once. */
  onReply(listener: (reply: Reply & { readonly id: number }) => void): void;
}

/** Starts a replica of the product in a separate process, with IPC; `flags` are for Node.js. */
export function forkReplica(config: ReplicaConfig, flags: readonly string[] = []): ReplicaChannel {
  const child = fork(program, { execArgv: [...flags] });
  child.send(config);
  return {
    child,
    send: (command) => child.send(command),
    onReply: (listener) => child.on("message", listener),
  };
}
