// Replicas of the published `startReplica` in this process, and the client that the command would use.
import { join } from "node:path";
import { Client } from "@quorate/client";
import type { Entry } from "@quorate/core";
import type { DurableSnapshots, Replica, StateMachine } from "@quorate/runtime";
import { onTestFinished } from "vitest";
import { temporaryDirectory } from "../../node/test/processes.ts";
import { smallBuffers } from "../../node/test/small-buffers.ts";
import { freeAddresses } from "../../node/test/tcp-nodes.ts";
import { untilTestEnds } from "../../node/test/witnessed.ts";
import { startReplica } from "../src/replica/start.ts";

export const patiently = { timeoutMs: 60_000 } as const;

/** A durable state machine that lists its commands, and notes all that is asked of it. */
export class Notes implements StateMachine<null, readonly string[]> {
  notes: string[] = [];
  queryCount = 0;
  pinCount = 0;
  /** What follows the state in a copy of it. */
  rest: () => AsyncIterable<Uint8Array> = async function* () {};
  #index = 0;

  readonly snapshots: DurableSnapshots = {
    kind: "durable",
    appliedIndex: async () => this.#index,
    pin: async () => {
      const [state, rest] = [Buffer.from(JSON.stringify(this.notes)), this.rest];
      this.pinCount++;
      return {
        async *chunks() {
          yield state;
          yield* rest();
        },
        release: async () => void this.pinCount--,
      };
    },
    restore: async (chunks, index) => {
      let text = "";
      for await (const chunk of chunks) text += Buffer.from(chunk).toString();
      this.notes = JSON.parse(text) as string[];
      this.#index = index;
    },
  };

  apply(entries: readonly Entry[]): Uint8Array[] {
    return entries.map(({ data, index }) => {
      this.notes.push(Buffer.from(data).toString());
      this.#index = index;
      return new Uint8Array(0);
    });
  }

  query(): readonly string[] {
    this.queryCount++;
    return this.notes;
  }
}

/** A replica that runs until the test ends. */
export interface OwnReplica {
  readonly replica: Replica<null, readonly string[]>;
  readonly machine: Notes;
  readonly dataDir: string;
  readonly endpoint: string;
  readonly client: Client;
  readonly warnings: Error[];
}

/** Starts a replica of `Notes` with these `options` on top, by default as a group of one in a new directory. */
export async function startOwn(options: Record<string, unknown> = {}): Promise<OwnReplica> {
  const [address = ""] = await freeAddresses(1);
  const machine = new Notes();
  const warnings: Error[] = [];
  const all = {
    ...smallBuffers,
    ...(options["discover"] === undefined && { id: 1, cluster: { 1: address } }),
    ...(options["witness"] === undefined && { stateMachine: machine }),
    dataDir: join(await temporaryDirectory(), "data"),
    leadsAlone: true,
    onError: (error: Error) => warnings.push(error),
    ...options,
  };
  const starting = startReplica(all as Parameters<typeof startReplica<null, readonly string[]>>[0]);
  const replica = await untilTestEnds(starting);
  const endpoint = `dir:${all.dataDir}`;
  const client = new Client({ endpoints: [endpoint], ...patiently });
  onTestFinished(() => client.close());
  return { replica, machine, dataDir: all.dataDir, endpoint, client, warnings };
}

/** Starts a replica with `options`, and lets the group of `first` add it. */
export async function addOwn(
  first: OwnReplica,
  id: number,
  options: Record<string, unknown> = {},
): Promise<OwnReplica> {
  const [address = ""] = await freeAddresses(1);
  const added = await startOwn({ id, cluster: { [id]: address }, join: true, ...options });
  await first.client.changeMembers({ kind: "add", id, address, as: "voter" });
  return added;
}
