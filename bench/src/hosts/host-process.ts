import { setTimeout as delay } from "node:timers/promises";
import { type Host, RaftError, replicated, startHost, TcpNetwork } from "@quorate/app";
import { at } from "@quorate/core";
import type { Command, Reply } from "../replica-protocol.ts";
import { type Counted, counter, load } from "../workload.ts";

/** One host with a copy of every group, in a separate process. It executes its parent's commands. */

/** How to set up a host. */
export interface HostConfig {
  readonly id: number;
  readonly cluster: Readonly<Record<number, string>>;
  readonly dataDir: string;
  readonly groups: number;
  /** Whether the groups have typed state. Such a host takes no load. */
  readonly isTyped: boolean;
}

const timeoutMs = 300_000;

const cart = replicated({
  initial: () => ({ items: new Map<string, string>() }),
  commands: { add: ({ items }, user: string, item: string) => void items.set(user, item) },
  queries: { size: ({ items }) => items.size },
});

/** The groups of a host. */
interface Groups {
  readonly all: readonly Pick<Counted, "status">[];
  /** Those that can take a load. */
  readonly counters: readonly Counted[];
  /** Writes to the group at `offset`, or reads from it. */
  serve(offset: number, isWrite: boolean): Promise<unknown>;
}

let frames = 0;
// oxlint-disable-next-line typescript/unbound-method -- it is called with its object below
const { send } = TcpNetwork.prototype;
TcpNetwork.prototype.send = function (this: TcpNetwork, ...args) {
  frames += 1;
  return send.apply(this, args);
};

function isLed(replica: Pick<Counted, "status">): boolean {
  return replica.status().role === "leader";
}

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

async function handle(groups: Groups, command: Command): Promise<Reply> {
  if (command.kind === "load") {
    return { kind: "load", result: await load(groups.counters.filter(isLed), command) };
  }
  if (command.kind === "serve") {
    await Promise.all(command.groups.map((number) => groups.serve(number - 1, command.isWrite)));
    return { kind: "served", atMs: Date.now() };
  }
  if (command.kind !== "host-status") throw new Error(`a host does not answer ${command.kind}`);
  const led = groups.all.flatMap((replica, offset) => (isLed(replica) ? [offset + 1] : []));
  return { kind: "host-status", led, frames };
}

async function openCounters(host: Host, count: number): Promise<Groups> {
  const stateMachine = () => counter(false);
  const { all } = await host.shards("counters", { count, stateMachine, timeoutMs });
  return { all, counters: all, serve: (offset, isWrite) => serve(at(all, offset), isWrite) };
}

async function openCarts(host: Host, count: number): Promise<Groups> {
  const { all } = await host.shards("carts", { count, stateMachine: cart, timeoutMs });
  return {
    all,
    counters: [],
    serve(offset, isWrite) {
      const calls = cart.on(at(all, offset), { timeoutMs });
      return isWrite ? calls.add("ada", "apple") : calls.size();
    },
  };
}

async function main({ groups: count, isTyped, ...options }: HostConfig): Promise<void> {
  const host = await startHost(options);
  const groups = await (isTyped ? openCarts : openCounters)(host, count);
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
