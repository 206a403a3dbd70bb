import type { ProcessGroup, Subprocess } from "@quorate/scripts/processes";
import { measured } from "./measured.ts";
import type { Command, Reply, ReplicaConfig } from "./replica-protocol.ts";

const program = new URL("replica-process.ts", import.meta.url);

/** Starts the processes of one replica, on this machine or on an emulated one. */
export interface Spawner extends Pick<ProcessGroup, "start" | "fork"> {
  /** Whether the processes are on an emulated machine, which reaches no real network. */
  readonly isIsolated?: boolean;
}

/** A replica's process, and how to communicate with it. */
export interface ReplicaChannel {
  readonly child: Subprocess;
  /** Sends a command; the answer has the same id. */
  send(command: Command & { readonly id: number }): void;
  /** Passes all answers to `listener`, which may be set only once. */
  onReply(listener: (reply: Reply & { readonly id: number }) => void): void;
}

/** Starts a replica of the product in a separate process, with IPC. */
export function forkReplica(processes: Spawner, config: ReplicaConfig): ReplicaChannel {
  return channelTo(processes.fork(measured(program)), config);
}

/** The channel to a process that has IPC, and expects `config` as its first message. */
export function channelTo(child: Subprocess, config: object): ReplicaChannel {
  child.send(config);
  return {
    child,
    send: (command) => child.send(command),
    onReply: (listener) => child.onMessage(listener),
  };
}
