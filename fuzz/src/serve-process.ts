import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { Client, type ClientCredentials } from "@quorate/client";
import { freePorts } from "@quorate/node";
import { ProcessGroup, type Subprocess } from "@quorate/scripts/processes";
import type { Secrets } from "./secrets.ts";

/** The ports of a node under attack. */
export interface Ports {
  readonly peers: number;
  readonly http: number;
}

const program = fileURLToPath(new URL("../../bin/quorate.js", import.meta.url));
/** Makes the process collect its garbage on a signal; its memory is measured after that. */
const collector = "data:text/javascript,process.on('SIGUSR2',()=>globalThis.gc())";
/** Keeps it from dialling: a mutated hello or change of members may name any address in the world. */
const noDialling =
  "data:text/javascript,import{Socket}from'node:net';" +
  "Socket.prototype.connect=function(){return this.destroy(new Error('no dialling'))}";
/** The maximum time that a node may take to start or to answer, in milliseconds. */
const waitMsMax = 60_000;
/** How many bytes of the process's output are kept. */
const keptBytes = 64 * 1024;

/** A `quorate serve` in a separate process: a group of one, to which no attacker belongs. */
export class ServeProcess {
  readonly ports: Ports;
  readonly client: Client;
  readonly #processes = new ProcessGroup();
  readonly #child: Subprocess;
  #count = 0;

  private constructor(ports: Ports, commandLine: readonly string[], client: ClientCredentials) {
    this.ports = ports;
    const node = ["--expose-gc", "--import", collector, "--import", noDialling, program];
    this.#child = this.#processes.node([...node, ...commandLine], { ipc: true, keptBytes });
    const scheme = client.tls === undefined ? "http" : "https";
    const endpoints = [`${scheme}://127.0.0.1:${ports.http}`];
    this.client = new Client({ ...client, endpoints, timeoutMs: waitMsMax });
  }

  /** Starts a node with its data in `directory`, with the options in `secrets`, or without any protection. */
  static async start(directory: string, secrets?: Secrets): Promise<ServeProcess> {
    const [peers = 0, http = 0] = await freePorts(2);
    const ports = { peers, http };
    const options = {
      "--id": "1",
      "--cluster": `1=127.0.0.1:${ports.peers}`,
      "--http": `127.0.0.1:${ports.http}`,
      "--data-dir": join(directory, "data"),
      "--segment-bytes": String(4 * 1024 * 1024),
      "--log-format": "json",
      "--log-level": "error",
      // No rate limits, so that the node gets as much as it can handle; limits have their own tests.
      "--http-rate": "0",
      ...secrets?.options,
    };
    const commandLine = ["serve", ...Object.entries(options).flat(), "--exit-with-parent"];
    const started = new ServeProcess(ports, commandLine, secrets?.client ?? {});
    await started.checkServes();
    return started;
  }

  /** Throws, with the end of the log, if the process has ended or does not answer. */
  async checkServes(): Promise<void> {
    const key = Buffer.from("still");
    const value = Buffer.from(String(++this.#count));
    try {
      await this.client.put(key, value);
      const found = await this.client.get(key);
      if (!value.equals(found.value ?? Buffer.alloc(0))) throw new Error("it lost a write");
      if (!this.#child.isRunning) throw new Error("the process is gone");
    } catch (error) {
      throw this.#brokenBy(error);
    }
  }

  /** How long the node takes to answer a health check, in milliseconds. */
  async healthMs(): Promise<number> {
    const startMs = performance.now();
    try {
      await this.client.readyEndpoint();
    } catch (error) {
      throw this.#brokenBy(error);
    }
    return performance.now() - startMs;
  }

  /** The memory of the process after a garbage collection, in bytes. Linux only. */
  async memoryBytes(): Promise<number> {
    for (let round = 0; round < 3; round++) {
      this.#child.signal("SIGUSR2");
      await delay(300);
    }
    const status = await readFile(`/proc/${this.#child.pid}/status`, "utf8");
    return Number(/VmRSS:\s+(\d+) kB/.exec(status)?.[1] ?? Number.NaN) * 1024;
  }

  /** Describes a node that `error` shows to be broken: the state of its process, and its last output. */
  #brokenBy(error: unknown): Error {
    const { exit, output } = this.#child;
    const state = `exit ${String(exit?.status ?? null)}, signal ${String(exit?.signal ?? null)}`;
    const message = `the node serves no more (${state}): ${String(error)}\n${output}`;
    return new Error(message, { cause: error });
  }

  /** Ends the process. */
  async stop(): Promise<void> {
    this.client.close();
    await this.#processes.close();
  }
}
