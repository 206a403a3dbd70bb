import { assert } from "@quorate/core";
import type { StateMachine } from "@quorate/runtime";
import { decodeUtf8, encodeUtf8 } from "@quorate/wire";
import { type Chosen, Instances, type Started } from "./instances.ts";

/** An instance that keeps a text. */
export type Process = Started<undefined, string>;

/** A text to which every command is added. */
export function newText(): StateMachine<undefined, string> {
  let text = "";
  return {
    apply: (entries) => {
      for (const { data } of entries) text += decodeUtf8(data);
      return entries.map(() => new Uint8Array(0));
    },
    query: () => text,
    snapshots: {
      kind: "memory",
      save: () => [encodeUtf8(text, Infinity)],
      restore: async (chunks) => {
        text = "";
        for await (const chunk of chunks) text += decodeUtf8(chunk);
      },
    },
  };
}

/** Instances that keep a text. */
export class World extends Instances {
  add(count: number, chosen: Partial<Chosen<undefined, string>> = {}): Process[] {
    return Array.from({ length: count }, () => this.spawn({ stateMachine: newText(), ...chosen }));
  }

  async joined(count: number, chosen: Partial<Chosen<undefined, string>> = {}): Promise<Process[]> {
    const all = this.add(count, chosen);
    await this.done(Promise.all(all.map(({ instance }) => instance.joined)));
    return all;
  }

  async write(process: Process | undefined, text: string): Promise<void> {
    await this.done(replicaOf(process).propose(text));
  }

  async read(process: Process | undefined): Promise<string> {
    return (await this.done(replicaOf(process).read(undefined))).answer;
  }

  /** Stops these instances in good order, and returns how long that took. */
  async leave(all: readonly Process[]): Promise<number> {
    const beganAt = this.clock.now();
    await this.stop(...all.map(({ pid }) => pid));
    return this.clock.now() - beganAt;
  }
}

/** The replica of an instance that has joined. */
export function replicaOf(process: Process | undefined) {
  assert(process?.replica !== undefined, "it has joined");
  return process.replica;
}

/** How many voters and learners it knows of, such as `3+1`. */
export function countsOf(process: Process | undefined): string {
  const { voters, learners } = replicaOf(process).status().confState;
  return `${voters.length}+${learners.length}`;
}

/** What has happened to it. */
export function kindsOf(process: Process | undefined): string[] {
  return process?.events.map(({ kind }) => kind) ?? [];
}

/** Those that take themselves for voters. */
export function votersIn(all: readonly Process[]): Process[] {
  return all.filter((one) => replicaOf(one).status().voters.includes(replicaOf(one).id));
}
