import { cp, rm, stat } from "node:fs/promises";
import { join } from "node:path";
import { Client, type NodeStatus } from "@quorate/client";
import { freePorts } from "@quorate/node";
import {
  type ProcessExit,
  ProcessGroup,
  type Subprocess,
} from "../../../scripts/processes/group.ts";
import { testProcesses } from "../../../scripts/processes/of-test.ts";
import { until } from "../../node/test/until.ts";
import { type CommandSetting, startCommand } from "./command-process.ts";

/** Whether `text` has the code of a finding that any node may have while the machine is busy. */
export function isAboutLoad(text: string): boolean {
  return /\b(disk_stuck|disk_slow|loop_late|member_slow)\b/.test(text);
}

const loading = new Set<Subprocess>();

/** Whether the process of some node is still loading its code: it has neither logged anything nor ended. */
export function isNodeLoading(): boolean {
  for (const life of loading) {
    if (life.stdout !== "" || life.exit !== undefined) loading.delete(life);
  }
  return loading.size > 0;
}

/** One node of a cluster under test, through all its lives. */
export class ClusterNode {
  readonly id: number;
  readonly url: string;
  /** Where the others reach it. */
  readonly address: string;
  readonly dataDir: string;
  /** What its next lives find around them. */
  setting: Pick<CommandSetting, "within" | "node"> = {};
  readonly #commandLine: readonly string[];
  readonly #processes: ProcessGroup;
  readonly #lives: Subprocess[] = [];

  constructor(
    { id, url, address, dataDir }: Pick<ClusterNode, "id" | "url" | "address" | "dataDir">,
    commandLine: readonly string[],
    processes: ProcessGroup,
  ) {
    this.id = id;
    this.url = url;
    this.address = address;
    this.dataDir = dataDir;
    this.#commandLine = commandLine;
    this.#processes = processes;
  }

  /** The present life. Throws if the node was never started. */
  get process(): Subprocess {
    const present = this.#lives.at(-1);
    if (present === undefined) throw new Error(`node ${this.id} was never started`);
    return present;
  }

  /** All that it wrote, in all its lives. */
  get log(): string {
    return this.#lives.map(({ stdout, stderr }) => stdout + stderr).join("");
  }

  /** Whether it runs. */
  get isRunning(): boolean {
    const present = this.#lives.at(-1);
    return present !== undefined && present.exit === undefined;
  }

  /** Starts the process, once the one before is gone; with further options, or another version's command. */
  start(options: readonly string[] = [], other?: string): void {
    if (this.isRunning) throw new Error(`node ${this.id} is running`);
    const commandLine = [...this.#commandLine, ...options, "--exit-with-parent"];
    const setting = { ipc: true, program: other, ...this.setting };
    const life = startCommand(commandLine, setting, this.#processes);
    this.#lives.push(life);
    loading.add(life);
  }

  /** Asks the process to stop, and resolves with how it ended. */
  async stop(): Promise<ProcessExit> {
    return this.process.stop();
  }

  /** Ends the process at once, and takes its disk away. */
  async wipe(): Promise<void> {
    await this.kill();
    // It must have been there: the test is about a disk that is lost.
    await stat(this.dataDir);
    await rm(this.dataDir, { recursive: true });
  }

  /** Whether the process has logged `message`. */
  hasLogged(message: string): boolean {
    return this.process.stdout.includes(message);
  }

  /** `kill -9`. */
  async kill(): Promise<void> {
    await this.#lives.at(-1)?.kill();
  }

  /** What the node says of itself, or undefined if it is paused or does not listen. */
  async status(): Promise<NodeStatus | undefined> {
    if (this.#lives.at(-1)?.isPaused === true) return undefined;
    const client = new Client({ endpoints: [this.url] });
    try {
      return await client.status(this.url, { timeoutMs: 30_000 });
    } catch {
      return undefined;
    } finally {
      client.close();
    }
  }
}

/** A cluster of real processes, with real files and sockets, in a temporary directory. */
export class Cluster {
  readonly #nodes: ClusterNode[] = [];
  readonly #processes: ProcessGroup;
  readonly #directory: string;
  readonly #options: readonly string[];

  private constructor(processes: ProcessGroup, options: readonly string[]) {
    this.#processes = processes;
    this.#directory = processes.directory();
    this.#options = options;
  }

  /**
   * Starts `count` nodes, each with `options`, for the test that runs: at its end all are killed, and
   * their data is removed. They begin with copies of the data directories in `data`, if it is given.
   */
  static async start(
    count: number,
    options: readonly string[] = [],
    data?: string,
  ): Promise<Cluster> {
    const cluster = await Cluster.prepare(count, options, data);
    for (const node of cluster.nodes) node.start();
    return cluster;
  }

  /** Starts nodes, of which node 2 stays the leader: no busy machine exceeds an election timeout of 20 s. */
  static async led(count: number): Promise<Cluster> {
    const cluster = await Cluster.prepare(count, ["--election-timeout-ticks", "400"]);
    await cluster.elect();
    return cluster;
  }

  /** Prepares nodes for the running test, which starts them itself. */
  static async prepare(count: number, options: readonly string[], data?: string): Promise<Cluster> {
    return Cluster.lasting(count, options, data, testProcesses());
  }

  /** Prepares nodes that several tests can share. They last until the cluster or `processes` is closed. */
  static async lasting(
    count: number,
    options: readonly string[],
    data?: string,
    processes = new ProcessGroup(),
  ): Promise<Cluster> {
    const cluster = new Cluster(processes, options);
    if (data !== undefined) await cp(data, cluster.#directory, { recursive: true });
    const ports = await freePorts(2 * count);
    const addresses = ports.slice(0, count).map((port) => `127.0.0.1:${port}`);
    const members = addresses.map((address, at) => `${at + 1}=${address}`).join(",");
    for (const [at, address] of addresses.entries()) {
      const place = { id: at + 1, address, http: `127.0.0.1:${ports[count + at]}` };
      cluster.#add(place, ["--cluster", members]);
    }
    return cluster;
  }

  /** All nodes there ever were. */
  get nodes(): readonly ClusterNode[] {
    return this.#nodes;
  }

  get endpoints(): string[] {
    return this.nodes.map((node) => node.url);
  }

  /** A further node, to be started so that it joins; where another was, if that is given. */
  async joiner(id: number, place?: ClusterNode): Promise<ClusterNode> {
    const [peer, http] = await freePorts(2);
    const address = place?.address ?? `127.0.0.1:${peer}`;
    return this.#add({ id, address, http: `127.0.0.1:${http}` }, [
      ...["--cluster", `${id}=${address}`],
    ]);
  }

  #add(
    { id, address, http }: { readonly id: number; readonly address: string; readonly http: string },
    options: readonly string[],
  ): ClusterNode {
    const dataDir = join(this.#directory, `node-${id}`);
    const own = {
      "--id": String(id),
      "--http": http,
      "--data-dir": dataDir,
      "--tick-ms": "50",
      "--segment-bytes": String(1024 * 1024),
      "--reserve-bytes": String(64 * 1024),
      "--log-level": "debug",
      "--log-format": "json",
    };
    const commandLine = ["serve", ...Object.entries(own).flat(), ...options, ...this.#options];
    const node = new ClusterNode(
      { id, url: `http://${http}`, address, dataDir },
      commandLine,
      this.#processes,
    );
    this.#nodes.push(node);
    return node;
  }

  /**
   * Starts nodes that have a long election timeout, and makes node 2 their leader. Only node 1 gets a short
   * one, to win the first election at once and hand over; alone it deposes nobody. A leader whose process
   * ends is still replaced at once.
   */
  async elect(optionsOf: (node: ClusterNode) => readonly string[] = () => []): Promise<void> {
    for (const node of this.nodes) {
      const timeout = node.id === 1 ? ["--election-timeout-ticks", "10"] : [];
      node.start([...optionsOf(node), ...timeout]);
    }
    await this.settled();
    await until("node 2 leads", async () => {
      const { id, url } = await this.leader();
      if (id === 2) return true;
      const headers = { "content-type": "application/json" };
      await fetch(`${url}/v1/leader`, { method: "POST", headers, body: '{"to":2}' });
      return false;
    });
    await this.settled();
  }

  /** Waits until a node leads that `accept` takes, and returns it. */
  async leader(accept: (node: ClusterNode) => boolean = () => true): Promise<ClusterNode> {
    let found: ClusterNode | undefined;
    await until("a node leads", async () => {
      const candidates = this.nodes.filter((node) => node.isRunning && accept(node));
      const statuses = await Promise.all(candidates.map((node) => node.status()));
      found = candidates.find((_, at) => statuses[at]?.role === "leader");
      return found !== undefined;
    });
    if (found === undefined) throw new Error("no node leads");
    return found;
  }

  /** Waits until every node that runs knows a leader and has applied all that the leader has committed. */
  async settled(): Promise<void> {
    await until("all nodes agree", async () => {
      const running = this.nodes.filter((node) => node.isRunning);
      const statuses = await Promise.all(running.map((node) => node.status()));
      const leader = statuses.find((status) => status?.role === "leader");
      return (
        leader !== undefined &&
        statuses.every(
          (status) => status?.leader === leader.id && status.appliedIndex >= leader.commitIndex,
        )
      );
    });
  }

  /** Waits until the leader, and whoever else knows, says that exactly `voters` vote, and nobody learns. */
  async voters(voters: readonly number[]): Promise<void> {
    await until(`the voters are ${voters.join(", ")}`, async () => {
      const leader = await this.leader();
      const confState = (await leader.status())?.confState;
      return (
        confState?.voters.join() === voters.join() &&
        confState.votersOutgoing.length === 0 &&
        confState.learners.length === 0
      );
    });
  }

  /** Writes the logs of all nodes to standard error. */
  printLogs(): void {
    process.stderr.write(this.#processes.log);
  }

  /** Kills all nodes, and removes their data. */
  async close(): Promise<void> {
    await this.#processes.close();
  }
}
