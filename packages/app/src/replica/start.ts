import { checkFlag } from "@quorate/core";
import {
  type AnyStartOptions,
  discovers,
  type InstanceStartOptions,
  startInstance,
  startMember,
  type Warn,
  warnOfUnreadVariables,
  warnOfUnusedOptions,
  warnThrough,
  type WitnessStartOptions,
} from "@quorate/node";
import { type Replica, withOptionNames } from "@quorate/runtime";
import { statusCommand } from "../start/status-command.ts";
import { forReplica } from "./messages.ts";
import { ReplicaOperation } from "./operation.ts";

/**
 * Starts one replica of `options.stateMachine` in this process: locks the data directory, reads the
 * log in it, listens, and joins the group. Resolves as soon as the replica takes part in the group;
 * calls wait for a leader.
 *
 * Unless it listens on a loopback address, a member needs `secret`, `tls` or `insecure`. The `quorate`
 * command reaches the replica with `--endpoints dir:PATH`, where `PATH` is its data directory.
 *
 * With `discover` in place of `id` and `cluster`, the process is one of any number of instances
 * that form a group by themselves. The promise then resolves once the instance has joined and
 * caught up, however long that takes. Meanwhile `onError` is told what the instance waits for, and
 * `signal` can abort the wait. The state machine needs snapshots of the kind `memory`.
 *
 * With `witness: true` in place of `stateMachine`, the process is a fixed member that only votes and
 * keeps the log. Its replica rejects commands, reads and snapshots with `invalid_argument`.
 *
 * Rejects with `invalid_options` (also if it cannot listen on the address), `locked` if another
 * process uses the directory, `wrong_identity` if the directory belongs to another node or group,
 * `diverged` if the replica's state was found to differ from the group's, `aborted` if `signal` is
 * aborted, `corrupt`, `log_lost` (the state machine has applied more than the log holds),
 * `snapshot_failed`, `disk_full` or `storage_failed`, or with the error of the state machine's
 * `restore`. Nothing is left running after a rejection.
 *
 * @example
 * ```ts
 * import { type Entry, startReplica, type StateMachine } from "quorate";
 *
 * class Counter implements StateMachine<"value", number> {
 *   #value = 0;
 *   apply(entries: readonly Entry[]): Uint8Array[] {
 *     return entries.map(() => Uint8Array.of(++this.#value));
 *   }
 *   query(): number {
 *     return this.#value;
 *   }
 * }
 *
 * const replica = await startReplica({
 *   id: 1,
 *   cluster: { 1: "127.0.0.1:7001", 2: "127.0.0.1:7002", 3: "127.0.0.1:7003" },
 *   dataDir: "data/1",
 *   stateMachine: new Counter(),
 * });
 * await replica.propose(Uint8Array.of());
 * const { answer } = await replica.read("value");
 * await replica.close();
 * ```
 */
export async function startReplica<Query, Answer>(
  options:
    | AnyStartOptions<Query, Answer>
    | InstanceStartOptions<Query, Answer>
    | WitnessStartOptions,
): Promise<Replica<Query, Answer>> {
  // That function says what is wrong.
  if (typeof options !== "object" || options === null) return startMember(options);
  const { adminSocket = true } = options;
  checkFlag("adminSocket", adminSocket);
  const socketDir = adminSocket ? options.dataDir : undefined;
  const tell = warnThrough(options.onError);
  const warn: Warn = (error) => tell(forReplica(error, socketDir));
  const operation = new ReplicaOperation<Query, Answer>(options, warn);
  warnOfUnusedOptions("startReplica", options, { witness: true, adminSocket: true });
  warnOfUnreadVariables("startReplica", options);
  const own = { ...options, companion: operation.companion, onError: warn };
  const setting = {
    onEnded: () => operation.close(),
    statusCommand: adminSocket ? statusCommand : undefined,
    reword: withOptionNames,
  };
  const starting = discovers(own)
    ? startInstance(own, setting).then(({ instance }) => instance.joined)
    : startMember(own, setting);
  const replica = await starting.catch((error: unknown) => {
    throw forReplica(error, socketDir);
  });
  await operation.attach(replica, socketDir);
  return replica;
}
