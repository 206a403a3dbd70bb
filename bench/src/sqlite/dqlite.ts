import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { freePorts } from "quorate/testing";
import { at } from "@quorate/scripts/at";
import { ProcessGroup, type Subprocess } from "@quorate/scripts/processes";
import { processorSecondsIn, type Turn } from "../typed/turns.ts";

const [benchmark, shell] = ["dqlite-benchmark", "dqlite"];
const startMsMax = 60_000;
const warmUpMs = 200;

/** Resolves with what to install, unless dqlite's programs can be run. */
export function lackOfDqlite(): Promise<string | undefined> {
  return ProcessGroup.with(async (processes) => {
    for (const program of [benchmark, shell]) {
      if ((await processes.start(program, ["--help"]).exited).status === 0) continue;
      return `${program} cannot be run. Install it with "apt install go-dqlite".`;
    }
    return undefined;
  });
}

/** Has `workers` insert rows for `ms`, in the leader's process of a new group of three voters. */
export function dqliteTurn(parent: string, workers: number, ms: number): Promise<Turn> {
  return ProcessGroup.with(async (processes) => {
    const group = new Group(processes, parent, await freePorts(4));
    const nodes = await group.start(workers);
    await delay(warmUpMs);
    const [fromMs, before] = [Date.now(), processorSecondsIn(nodes)];
    await delay(ms);
    const [toMs, after] = [Date.now(), processorSecondsIn(nodes)];
    const driver = at(nodes, 0);
    driver.signal("SIGTERM");
    await driver.printed(/Benchmark done/, startMsMax);
    const ends = group.reports().flatMap(endsIn);
    const count = ends.filter((endMs) => fromMs <= endMs && endMs < toMs).length;
    return { count, seconds: (toMs - fromMs) / 1000, processorSeconds: after - before };
  });
}

/** The times at which the successful writes in a worker's report have ended, in milliseconds since 1970. */
export function endsIn(report: string): number[] {
  const [successes = ""] = report.split("\nerrors\n");
  const lines = successes.matchAll(/^(\d+) ([\d.]+)$/gm);
  return Array.from(lines, ([, startNs, ms]) => Number(startNs) / 1e6 + Number(ms));
}

/**
 * Nodes of `dqlite-benchmark`. Its driver begins once all listed nodes have joined. They join as spares, which get
 * no entries, and under load they can stay so for half a minute. So the list has a fourth node, which joins when
 * the other three vote, and is removed at once.
 */
class Group {
  readonly #processes: ProcessGroup;
  readonly #dir: string;
  readonly #addresses: readonly string[];

  constructor(processes: ProcessGroup, parent: string, ports: readonly number[]) {
    this.#processes = processes;
    this.#dir = processes.directory(parent);
    this.#addresses = ports.map((port) => `127.0.0.1:${port}`);
  }

  /** Resolves with three voters under load. The first leads, and has the workers. */
  async start(workers: number): Promise<Subprocess[]> {
    const [first, last] = [at(this.#addresses, 0), at(this.#addresses, 3)];
    const load = [`--cluster=${this.#addresses.join()}`, `--workers=${workers}`, "--duration=3600"];
    const driver = this.#launch(0, ["--driver", ...load]);
    await this.#roles("voter");
    const nodes = [driver, await this.#join(1), await this.#join(2)];
    await this.#roles("voter,voter,voter");
    const fourth = await this.#join(3);
    await this.#until("the load begins", async () => {
      return (await this.#ask("SELECT 1 FROM model LIMIT 1")) === "1";
    });
    await this.#ask(`.remove ${last}`);
    await fourth.kill();
    await this.#roles("voter,voter,voter");
    await this.#until("the driver leads", async () => (await this.#ask(".leader")) === first);
    return nodes;
  }

  /** What the workers have written down, once the driver is done. */
  reports(): string[] {
    const folder = join(this.#dir, at(this.#addresses, 0), "results");
    return readdirSync(folder).map((name) => readFileSync(join(folder, name), "utf8"));
  }

  #launch(place: number, args: readonly string[]): Subprocess {
    const own = [`--dir=${this.#dir}`, `--db=${at(this.#addresses, place)}`];
    return this.#processes.start(benchmark, [...own, ...args]);
  }

  async #join(place: number): Promise<Subprocess> {
    const node = this.#launch(place, [`--join=${at(this.#addresses, 0)}`]);
    await node.printed(/client ready/, startMsMax);
    return node;
  }

  #roles(wanted: string): Promise<void> {
    return this.#until(`the roles are ${wanted}`, async () => {
      const lines = (await this.#ask(".cluster")).split("\n");
      return lines.map((line) => line.split("|")[2]).join() === wanted;
    });
  }

  async #until(what: string, holds: () => Promise<boolean>): Promise<void> {
    for (const endMs = performance.now() + startMsMax; !(await holds()); await delay(50)) {
      if (performance.now() > endMs) throw new Error(`dqlite: waited in vain until ${what}`);
    }
  }

  /** The answer of dqlite's shell, which is empty if `line` has failed. */
  async #ask(line: string): Promise<string> {
    const asked = this.#processes.start(shell, ["-s", at(this.#addresses, 0), "benchmark", line]);
    // It looks for a leader without end.
    const timer = setTimeout(() => asked.signal("SIGKILL"), 5000);
    await asked.exited;
    clearTimeout(timer);
    return asked.stdout.trim();
  }
}
