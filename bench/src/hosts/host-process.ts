import { setTimeout as delay } from "node:timers/promises";
import { RaftError, startHost } from "quorate";
import { at } from "@quorate/scripts/at";
import type { Command, Reply } from "../replica-protocol.ts";
import { type Counted, counter } from "../workload.ts";

/** One host with a copy of every group, in a separate process. It executes its parent's commands. */

/** How to set up a host. */
export interface HostConfig {
  readonly id: number;
  readonly cluster: Readonly<Record<number, string>>;
  readonly dataDir: string;
  readonly groups: number;
}

const timeoutMs = 300_000;

async function serve(replica: Counted, isWrite: boolean): Promise<void> {
  for (;;) {
    try {
      if (isWrite) await replica.propose(Uint8Array.of(1), { timeoutMs });
      else await replica.read(undefined, { timeoutMs });
      return;
    } catch (error) {
      // It was sent to a leader that is gone.
      if (!(error instanceof RaftError) || error.code !== "leadership_lost") throw error;
      await delay(1);
    }
  }
}

async function handle(groups: readonly Counted[], command: Command): Promise<Reply> {
  if (command.kind === "serve") {
    await Promise.all(
      command.groups.map((number) => serve(at(groups, number - 1), command.isWrite)),
    );
    return { kind: "served", atMs: Date.now() };
  }
  if (command.kind !== "host-status") throw new Error(`a host does not answer ${command.kind}`);
  const led = groups.flatMap((replica, offset) =>
    replica.status().role === "leader" ? [offset + 1] : [],
  );
  return { kind: "host-status", led };
}

async function main({ groups: count, ...options }: HostConfig): Promise<void> {
  const host = await startHost(options);
  const stateMachine = () => counter(false);
  const { all: groups } = await host.shards("counters", { count, stateMachine, timeoutMs });
  process.on("message", (command: Command & { id: number }) => {
    handle(groups, command).then(
      (reply) => process.send?.({ ...reply, id: command.id }),
      (error: unknown) => process.send?.({ kind: "failed", reason: String(error), id: command.id }),
    );
  });
  process.send?.({ kind: "started", id: 0 });
}

process.on("disconnect", () => process.exit(0));
process.once("message", (config: HostConfig) => {
  main(config).catch((error: unknown) => {
    console.error(error);
    process.exit(1);
  });
});
