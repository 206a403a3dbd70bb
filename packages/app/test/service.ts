import { randomBytes } from "node:crypto";
import { rmSync } from "node:fs";
import { open } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { assert } from "@quorate/core";
import { expect, onTestFinished } from "vitest";
import { carriedLoad } from "../../../scripts/processes/carried-load.ts";
import type { Subprocess } from "../../../scripts/processes/group.ts";
import { testProcesses } from "../../../scripts/processes/of-test.ts";
import { NameServer } from "../../../scripts/processes/name-server.ts";
import { needs } from "../../../scripts/suite/needs.ts";
import { until } from "../../node/test/until.ts";
import { heldPort } from "./held-port.ts";

const program = fileURLToPath(new URL("service-child.mjs", import.meta.url));
const name = "peers.test";
/** How long the name server goes on naming an instance that has ended, in milliseconds. */
const staleMs = 5000;
/** For how long a stall of the machine may show in the group, in milliseconds: a call's timeout, and more. */
export const aftermathMs = 6000;
/** The percentage of its full rate at which an instance writes. Seven instances at that rate take a slow core. */
const writeRates = { min: 25, max: 100, speedForMax: 1.5 };

/** What `service-child.mjs` prints, and a line of its standard error. */
type Line =
  | { kind: "ready" }
  | { kind: "hidden" }
  | { kind: "ran"; slot: number; at: number }
  | { kind: "wrote"; key: string; from: number; to: number }
  | { kind: "ending"; at: number }
  | { kind: "failed"; error: string; at: number }
  | { kind: "locked"; fence: number; from: number; to: number }
  | { kind: "state"; keys: string[]; id: number; role: string; voters: number[]; origin: string }
  | { kind: "starved"; from: number; to: number }
  | { kind: "warned"; text: string; at: number };

type LineOf<Kind extends Line["kind"]> = Extract<Line, { kind: Kind }>;

/** When an instance ends. By default it does so at once. */
export interface Moment {
  /** It waits until so many milliseconds after a slot, */
  readonly afterSlotMs?: number;
  /** then for so many iterations of its event loop, */
  readonly iterationCount?: number;
  /** and then computes for so many milliseconds, in which its member may carry out a claim. */
  readonly busyMs?: number;
}

/** One process of a service. */
export interface ServiceInstance extends Subprocess {
  readonly lines: Line[];
}

/** A platform for the length of a test: each instance has a new address in DNS, and an empty folder. */
export class Service {
  /** Oldest first. */
  running: readonly ServiceInstance[] = [];
  readonly #all: ServiceInstance[] = [];
  /** When the disk or this process was held up. */
  readonly #stalls: Line[] = [];
  readonly #secret = randomBytes(32).toString("base64url");
  readonly #processes = testProcesses();
  readonly #names: NameServer;
  readonly #directory = this.#processes.directory();
  readonly #port: number;

  static async open(): Promise<Service> {
    const names = await NameServer.start();
    const service = new Service(names, await heldPort({ onTestFinished }));
    const ending = new AbortController();
    const watching = service.#watchDisk(ending.signal);
    onTestFinished(async () => {
      ending.abort();
      await watching;
      await service.#processes.close();
      await names.close();
    });
    return service;
  }

  private constructor(names: NameServer, port: number) {
    this.#names = names;
    this.#port = port;
  }

  /** The ids of the processes that were killed. */
  get killed(): number[] {
    return this.#all.flatMap(({ exit, pid }) => (exit?.signal === "SIGKILL" ? pid : []));
  }

  /**
   * Starts `count` instances at once, each with the next `argsOf()`, and waits until all are ready. They
   * write at a rate that the machine carries.
   */
  async start(count: number, argsOf: () => readonly string[] = () => []): Promise<void> {
    const percent = await carriedLoad(writeRates);
    const started = Array.from({ length: count }, () => this.#launch(argsOf(), percent));
    this.running = [...this.running, ...started];
    const areReady = (): boolean => started.every((one) => linesOf(one, "ready").length > 0);
    await until("they are ready", areReady, 180_000);
  }

  /** Signals all of `instances` at once, and waits until the signal has ended them. */
  async stop(instances: readonly ServiceInstance[], signal: NodeJS.Signals): Promise<void> {
    this.running = this.running.filter((one) => !instances.includes(one));
    for (const instance of instances) instance.signal(signal);
    await until("they end", () => instances.every(({ isRunning }) => !isRunning));
    for (const { exited } of instances) expect(await exited).toEqual({ status: null, signal });
  }

  /** Lets `instance` end in the way that its arguments name, and returns how many milliseconds that took. */
  async end(instance: ServiceInstance, moment: Moment): Promise<number> {
    this.running = this.running.filter((one) => one !== instance);
    instance.write(`${JSON.stringify(moment)}\n`);
    await instance.exited;
    const [ending] = linesOf(instance, "ending");
    assert(ending !== undefined, "it has ended because it was told to");
    return Date.now() - ending.at;
  }

  /** What `instance` has stored, and who it is. */
  async stateOf(instance: ServiceInstance): Promise<LineOf<"state">> {
    const count = linesOf(instance, "state").length;
    instance.write("\n");
    await until("it answers", () => linesOf(instance, "state").length > count);
    const state = linesOf(instance, "state")[count];
    assert(state !== undefined, "it has answered");
    return state;
  }

  /** The lines of one kind that any instance has printed so far. */
  lines<Kind extends Line["kind"]>(kind: Kind): LineOf<Kind>[] {
    return this.#all.flatMap((instance) => linesOf(instance, kind));
  }

  /** Whether the machine kept a process from the processor, or from the disk, between these times of day. */
  wasStarved(from: number, to: number): boolean {
    return [...this.lines("starved"), ...linesOf({ lines: this.#stalls }, "starved")].some(
      (stall) => stall.from <= to && from <= stall.to,
    );
  }

  #launch(args: readonly string[], ratePercent: number): ServiceInstance {
    needs("more loopback addresses");
    const count = this.#all.length;
    const host = `127.0.${Math.floor(count / 250) + 1}.${(count % 250) + 1}`;
    const { records } = this.#names;
    records.set(name, [...(records.get(name) ?? []), host]);
    const env = {
      QUORATE_DISCOVER: `dns://${this.#names.address}/${name}:${this.#port}`,
      QUORATE_SECRET: this.#secret,
      // A container would have an address and a file system to itself.
      QUORATE_LISTEN: `${host}:${this.#port}`,
      QUORATE_DATA_DIR: join(this.#directory, host),
      RATE_PERCENT: String(ratePercent),
    };
    const lines: Line[] = [];
    const started = this.#processes.node([program, ...args], { env, input: "open" });
    const instance = Object.assign(started, { lines });
    instance.onLine("stdout", (text) => {
      const line: unknown = JSON.parse(text);
      if (isLine(line)) lines.push(line);
    });
    instance.onLine("stderr", (text) =>
      lines.push({ kind: "warned", text: `${host}: ${text}`, at: Date.now() }),
    );
    const forget = (): void =>
      void records.set(name, records.get(name)?.filter((each) => each !== host) ?? []);
    void instance.exited.then(() => {
      setTimeout(forget, staleMs).unref();
      return rmSync(env.QUORATE_DATA_DIR, { recursive: true, force: true });
    });
    this.#all.push(instance);
    return instance;
  }

  async #watchDisk(signal: AbortSignal): Promise<void> {
    const file = await open(join(this.#directory, "probe"), "w");
    while (!signal.aborted) {
      const from = Date.now();
      await delay(200);
      await file.write("x", 0);
      await file.datasync();
      if (Date.now() - from > 600) this.#stalls.push({ kind: "starved", from, to: Date.now() });
    }
    await file.close();
  }
}

function isLine(value: unknown): value is Line {
  return typeof value === "object" && value !== null && "kind" in value;
}

/** The lines of one kind that `instance` has printed so far. */
export function linesOf<Kind extends Line["kind"]>(
  { lines }: Pick<ServiceInstance, "lines">,
  kind: Kind,
): LineOf<Kind>[] {
  return lines.filter((line): line is LineOf<Kind> => line.kind === kind);
}
