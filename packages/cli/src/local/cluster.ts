import { join } from "node:path";
import { styleText } from "node:util";
import { Client, type NodeStatus } from "@quorate/client";
import { ignoreError, type NodeId, type Term } from "@quorate/core";
import { formatAddress, isUnused, NodeClock, shellWord } from "@quorate/node";
import { Scope } from "@quorate/runtime";
import { fetchReports } from "../group/status-command.ts";
import type { LogLevel } from "../logging/log.ts";
import { defaultHttpPort } from "../shell/options.ts";
import { exitStatus } from "../shell/exit-status.ts";
import { LocalNode, type NodeExit, restartCommand } from "./node.ts";
import { type LocalAddresses, otherPortsHint } from "./set-up.ts";

/** Options for a whole cluster on this machine. */
export interface LocalOptions {
  readonly nodes: number;
  readonly dataDir: string;
  readonly httpPort: number;
  readonly peerPort: number;
  /** Whether to serve etcd's API, and from which port. */
  readonly etcd: boolean;
  readonly etcdPort: number;
  /** How much the nodes log. */
  readonly logLevel: LogLevel;
}

/** How often to check the cluster, in milliseconds. */
const lookMs = 200;
/** How long one check may take, in milliseconds. */
const lookTimeoutMs = 1_000;
/** How long a node has to stop before it is killed, in milliseconds. */
const stopGraceMs = 10_000;

/** The child processes of a local cluster, and what the user is told about them. */
export class LocalCluster {
  readonly #options: LocalOptions;
  readonly #nodes: readonly LocalNode[];
  readonly #say: (text: string) => void;
  readonly #endpoints: readonly string[];
  /** Nodes that died and have not returned since; the user may start them again. */
  readonly #gone = new Set<NodeId>();
  /** The process ids of nodes that the user started. */
  readonly #foreign = new Map<NodeId, number>();
  /** Stopped when the user asks the nodes to stop, and woken when a node exits. */
  readonly #scope = new Scope(new NodeClock());
  /** The latest leader that the user was told about. */
  #leader: { readonly id: NodeId; readonly term: Term } | undefined;
  /** The exit status of a node that could not start; undefined if all could. */
  #failedStart: number | undefined;

  /** Starts the processes. `say` receives whole lines for the user. */
  constructor(options: LocalOptions, addresses: LocalAddresses, say: (text: string) => void) {
    this.#options = options;
    this.#say = say;
    this.#endpoints = [...addresses.http.values()].map((http) => `http://${formatAddress(http)}`);
    say(`${options.nodes} nodes with their data in ${options.dataDir}:\n`);
    this.#nodes = [...addresses.http].map(([id, http]) => {
      const etcd = addresses.etcd?.get(id);
      const node = new LocalNode(
        {
          id,
          cluster: addresses.peers,
          http,
          etcd,
          dataDir: join(options.dataDir, `node-${id}`),
          logLevel: options.logLevel,
          logFormat: "pretty",
        },
        (line) => say(`${styleText("dim", `node ${id} |`)} ${line}`),
      );
      const peers = addresses.peers.get(id);
      const where = peers === undefined ? "" : `  peers ${formatAddress(peers)}`;
      const etcdUrl = etcd === undefined ? "" : `  etcd ${formatAddress(etcd)}`;
      say(`  node ${id}  http://${formatAddress(http)}${etcdUrl}${where}  pid ${node.pid}`);
      node.exited.then((exit) => this.#onExit(node, exit)).catch(ignoreError);
      return node;
    });
    say(styleText("dim", `\n${otherPortsHint()}\n`));
  }

  /** Asks all nodes to stop. Safe to call again. */
  requestStop(): void {
    this.#scope.stop();
  }

  /** Watches until a stop is requested, or no node is left. Resolves with the exit status. */
  async run(): Promise<number> {
    const client = new Client({ endpoints: this.#endpoints });
    while (!this.#stopRequested && this.#failedStart === undefined && this.#isAnyLeft()) {
      await this.#look(client);
      await this.#scope.sleep(lookMs);
    }
    client.close();
    if (this.#stopRequested) this.#say("\nStopping.");
    await Promise.all(this.#nodes.map((node) => node.stop(stopGraceMs)));
    if (this.#stopRequested) this.#say(this.#stopMessage());
    return this.#stopRequested ? exitStatus.ok : (this.#failedStart ?? exitStatus.failed);
  }

  #isAnyLeft(): boolean {
    return this.#nodes.some((node) => node.exit === undefined);
  }

  #stopMessage(): string {
    const running = [...this.#foreign].filter(([, pid]) => !isUnused(pid));
    const names = running.map(([id, pid]) => `node ${id} (pid ${pid})`);
    const except = names.length === 0 ? "" : `, except what you started: ${names.join(", ")}`;
    return `All nodes have stopped${except}. The data stays.`;
  }

  get #stopRequested(): boolean {
    return !this.#scope.isRunning;
  }

  /** Tells the user what has changed: who leads, and which nodes are back. */
  async #look(client: Client): Promise<void> {
    const settings = { endpoints: this.#endpoints, timeoutMs: lookTimeoutMs };
    const reports = await fetchReports(client, settings);
    if (this.#stopRequested) return;
    const statuses = reports.flatMap((report) =>
      report.kind === "reached" ? [report.status] : [],
    );
    for (const { id, pid } of statuses) {
      if (this.#nodes.some((node) => node.pid === pid)) continue;
      this.#foreign.set(id, pid);
      if (this.#gone.delete(id)) {
        this.#say(`Node ${id} is back, with pid ${pid}. You started it, so you must stop it.`);
      }
    }
    const leader = statuses
      .filter((status) => status.role === "leader" && isServing(status))
      .sort((a, b) => b.term - a.term)[0];
    if (leader !== undefined) this.#onLeader(leader);
  }

  #onLeader({ id, term, pid }: NodeStatus): void {
    const known = this.#leader;
    if (known !== undefined && known.term >= term) return;
    this.#leader = { id, term };
    this.#say(styleText("green", `Node ${id} leads, in term ${term}.`));
    if (known === undefined) this.#say(this.#suggestions(id, pid));
  }

  #suggestions(leader: NodeId, pid: number): string {
    const isDefault = this.#options.httpPort === defaultHttpPort;
    const endpoints = isDefault ? "" : ` --endpoints ${shellWord(this.#endpoints.join(","))}`;
    const etcd = this.#nodes.flatMap(({ options }) => options.etcd ?? []).map(formatAddress);
    return [
      "",
      `See the group in your browser: ${styleText(["bold", "cyan"], `${this.#viewpoint(leader)}/`)}`,
      ...(this.#nodes.length > 1 ? ["The other nodes serve the same page."] : []),
      "",
      "Try, in another terminal:",
      "",
      `  npx --no-install quorate put greeting hello${endpoints}`,
      `  npx --no-install quorate get greeting${endpoints}`,
      `  npx --no-install quorate status${endpoints}`,
      ...(etcd.length === 0 ? [] : [`  etcdctl --endpoints=${etcd.join(",")} get greeting`]),
      process.platform === "win32" ? `  taskkill /F /PID ${pid}` : `  kill -9 ${pid}`,
      "",
      `The last one kills node ${leader}, the leader. ` +
        (this.#nodes.length > 2
          ? "The others then elect a new one and carry on."
          : "There is then no majority."),
      "Ctrl-C stops all nodes.",
      "",
    ].join("\n");
  }

  /** The address of a node whose page stays alive when the user kills the leader, if there is one. */
  #viewpoint(leader: NodeId): string {
    const node = this.#nodes.findIndex(({ options, exit }) => options.id !== leader && !exit);
    return this.#endpoints[node < 0 ? leader - 1 : node] ?? "";
  }

  #onExit(node: LocalNode, exit: NodeExit): void {
    if (this.#stopRequested || this.#failedStart !== undefined) return;
    const { id } = node.options;
    const how =
      exit.signal === null
        ? `exited with status ${exit.status ?? "unknown"}`
        : `was killed by ${exit.signal}`;
    if (exit.status === exitStatus.removed) {
      this.#say(
        styleText(
          "yellow",
          `The group has removed node ${id} for good, and carries on without it.`,
        ),
      );
    } else if (this.#leader === undefined && exit.signal === null) {
      this.#say(styleText("red", `Node ${id} could not start; stopping all nodes.`));
      this.#failedStart = exit.status === exitStatus.usage ? exitStatus.usage : exitStatus.failed;
    } else {
      this.#gone.add(id);
      this.#say(styleText("yellow", `Node ${id} (pid ${node.pid}) ${how}.`));
      this.#say(`Start it again, in another terminal:\n\n  ${restartCommand(node.options)}\n`);
    }
    this.#scope.wake();
  }
}

/** Whether the leader has committed an entry in its term, so that it can answer. */
function isServing(status: NodeStatus): boolean {
  return status.state === "running" && status.appliedIndex > 0;
}
