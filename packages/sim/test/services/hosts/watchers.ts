import { hasCode, isTransient, type LogIndex, newEntry, type NodeId } from "@quorate/core";
import { StopSignal } from "@quorate/runtime";
import { LiveQueries } from "@quorate/typed";
import { Violation } from "../../../src/checking/checker.ts";
import { type Life, usPerMs } from "../../../src/whole/ports/timeline.ts";
import type { Cluster } from "./cluster.ts";
import { demand } from "./demands.ts";
import type { Group } from "./group.ts";

/** A loop over a live query, in the program on one host. */
interface Watcher {
  readonly group: Group;
  readonly host: NodeId;
  readonly life: Life;
  latest: { readonly index: LogIndex; readonly value: number } | undefined;
  hasEnded: boolean;
}

const query = { key: 0 };

/**
 * Follows one register of each group from every host, with or without a copy. Each answer must be the register's
 * value at its index, must differ from the one before, and must not be older. The first has every write that was
 * acknowledged before the loop began, and the last is the latest.
 */
export class Watchers {
  readonly #cluster: Cluster;
  readonly #all = new Map<string, Watcher>();
  readonly #stop = new StopSignal();

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
    this.#beginAll();
  }

  /** Waits until the loops have the latest answers, unless a trouble may prevent that, and then ends them. */
  async finish(): Promise<void> {
    const cluster = this.#cluster;
    await demand(cluster, () => {
      if (cluster.troubles.current !== undefined) return undefined;
      for (const id of cluster.born) if (cluster.host(id).isLogInDoubt) cluster.host(id).restart();
      const behind = [...this.#all.values()].find(
        ({ group, life, hasEnded, latest }) =>
          life.isAlive && !hasEnded && latest?.value !== valueAt(group, Infinity),
      );
      return (
        behind && [
          "read-not-answered",
          `a live query of group ${behind.group.id} at host ${behind.host}`,
        ]
      );
    });
    this.#stop.abort();
  }

  #beginAll(): void {
    if (this.#stop.aborted) return;
    const { groups, born, timeline, electionMs } = this.#cluster;
    for (const group of groups.values()) {
      for (const host of born) {
        const { life, replica, isPaused } = group.host(host);
        const known = this.#all.get(`${group.id} ${host}`);
        if (life === undefined || replica?.status().state !== "running" || isPaused) continue;
        if (known?.life === life && !known.hasEnded) continue;
        const watcher: Watcher = { group, host, life, latest: undefined, hasEnded: false };
        this.#all.set(`${group.id} ${host}`, watcher);
        timeline.reach(life, "call", () => void this.#follow(watcher));
      }
    }
    timeline.add(2 * electionMs * usPerMs, "world", () => this.#beginAll());
  }

  async #follow(watcher: Watcher): Promise<void> {
    const { group, host, life } = watcher;
    const { replica, clock } = group.host(host);
    if (replica === undefined || clock === undefined) return;
    const blame = (what: string): void => {
      if (!life.isAlive) return;
      this.#cluster.broken(
        new Violation("I11", `a live query of group ${group.id} at host ${host} ${what}`),
      );
    };
    const acknowledged = group.callers.records.map(({ ending }) =>
      ending.kind === "applied" ? ending.index : 0,
    );
    const indexMin = group.inheritance === undefined ? Math.max(0, ...acknowledged) : 0;
    const encode = (value: number): Uint8Array => new Uint8Array(Float64Array.of(value).buffer);
    const live = new LiveQueries({ replica, clock: clock.beside, probe: query, encode });
    try {
      for await (const { index, bytes } of live.follow(
        { key: "", name: "", query },
        { signal: this.#stop },
      )) {
        const [value = 0] = new Float64Array(bytes.buffer);
        const { latest } = watcher;
        if (value !== valueAt(group, index)) blame(`has ${value} at index ${index}`);
        if (value === latest?.value) blame(`repeats ${value}`);
        if (index < (latest?.index ?? indexMin)) blame(`goes back to index ${index}`);
        watcher.latest = { index, value };
        if (latest !== undefined) this.#cluster.count("live-answer-changed");
      }
    } catch (error) {
      const mayFail = watcher.latest === undefined && isTransient(error);
      if (!mayFail && !hasCode(error, "closed") && !hasCode(error, "removed")) {
        blame(`throws ${String(error)}`);
      }
    }
    watcher.hasEnded = true;
  }
}

/** The value of the register after the commands up to `index`. */
function valueAt({ app, log }: Group, index: LogIndex): unknown {
  const machine = app.stateMachine();
  const entries = log.commands.filter((command) => command.index <= index);
  void machine.apply(entries.map(({ command, ...id }) => newEntry(id, "command", command)));
  return machine.query(query);
}
