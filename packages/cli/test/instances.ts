import { join } from "node:path";
import type { NodeStatus } from "@quorate/client";
import { assert } from "@quorate/core";
import { freePorts, newSecret } from "@quorate/node";
import type { TestContext } from "vitest";
import type { ProcessExit, ProcessGroup, Subprocess } from "../../../scripts/processes/group.ts";
import { testProcesses } from "../../../scripts/processes/of-test.ts";
import { needs } from "../../../scripts/suite/needs.ts";
import { until as untilWithin } from "../../node/test/until.ts";
import { type CommandSetting, startCommand } from "./command-process.ts";

const placeCount = 6;
const usualFlags = [
  ...["--log-format", "json", "--exit-with-parent"],
  ...["--segment-bytes", String(1024 * 1024), "--reserve-bytes", String(64 * 1024)],
];

/** Waits for `condition`, for as long as several processes may need on an overloaded machine. */
export function until(what: string, condition: () => boolean | Promise<boolean>): Promise<void> {
  return untilWithin(what, condition, 240_000);
}

/** A line of a log. */
export type Logged = Readonly<Record<string, unknown>>;

/** Processes of `quorate serve --discover`. That at place n has the address 127.0.0.n, and a directory. */
export class Instances {
  readonly directory: string;
  readonly secret: string = newSecret();
  readonly httpPort: number;
  readonly #peerPort: number;
  readonly #running = new Map<number, Subprocess>();
  readonly #processes: ProcessGroup;

  private constructor(processes: ProcessGroup, [peerPort = 0, httpPort = 0]: readonly number[]) {
    this.#processes = processes;
    this.directory = processes.directory();
    this.#peerPort = peerPort;
    this.httpPort = httpPort;
  }

  /** All are killed at the end of the test, and their data is removed. */
  static async prepare(context: TestContext): Promise<Instances> {
    needs("more loopback addresses");
    return new Instances(testProcesses(context), await freePorts(2));
  }

  /** All places. */
  get discover(): string {
    return Array.from({ length: placeCount }, (_, at) => this.address(at + 1)).join();
  }

  address(place: number): string {
    return `127.0.0.${place}:${this.#peerPort}`;
  }

  url(place: number): string {
    return `http://127.0.0.${place}:${this.httpPort}`;
  }

  dataDir(place: number): string {
    return join(this.directory, `place-${place}`);
  }

  /** The variables of the instance at `place`. */
  variables(place: number): Record<string, string> {
    return {
      QUORATE_DISCOVER: this.discover,
      QUORATE_SECRET: this.secret,
      QUORATE_LISTEN: this.address(place),
      QUORATE_HTTP: new URL(this.url(place)).host,
      QUORATE_DATA_DIR: this.dataDir(place),
    };
  }

  /** Starts the command, or the `program` of the setting, with those variables and its own. */
  start(place: number, flags: readonly string[] = [], setting: CommandSetting = {}): Subprocess {
    const env = { ...this.variables(place), ...setting.env };
    const commandLine = ["serve", ...usualFlags, ...flags];
    const started = startCommand(commandLine, { ...setting, env, ipc: true }, this.#processes);
    this.#running.set(place, started);
    return started;
  }

  async stop(place: number): Promise<ProcessExit | undefined> {
    return this.#running.get(place)?.stop();
  }

  /** The whole lines that the last process at `place` has logged. */
  log(place: number): Logged[] {
    const lines = this.#running.get(place)?.stdout.split("\n").slice(0, -1) ?? [];
    return lines.map((line) => JSON.parse(line) as Logged);
  }

  /** The HTTP status of the answer; 0 if there is none. */
  async probe(place: number, path: string): Promise<number> {
    const answer = await fetch(this.url(place) + path).catch(() => undefined);
    await answer?.arrayBuffer().catch(() => {});
    return answer?.status ?? 0;
  }

  async ready(...places: number[]): Promise<void> {
    for (const place of places) {
      await until(
        `place ${place} is ready`,
        async () => (await this.probe(place, "/readyz")) === 200,
      );
    }
  }

  /** Waits for a status that `accept` takes. */
  async status(
    place: number,
    accept: (status: NodeStatus) => boolean = () => true,
  ): Promise<NodeStatus> {
    let found: NodeStatus | undefined;
    await until(`place ${place} has a status with ${String(accept)}`, async () => {
      const answer = await fetch(`${this.url(place)}/v1/status`).catch(() => undefined);
      const body: unknown = await answer?.json();
      found = answer?.status === 200 ? (body as NodeStatus) : undefined;
      return found !== undefined && accept(found);
    });
    assert(found !== undefined, "it was waited for");
    return found;
  }
}
