import { cpSync, lstatSync, mkdirSync, renameSync, symlinkSync, writeFileSync } from "node:fs";
import { readdir, readFile } from "node:fs/promises";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { newSecret } from "@quorate/node";
import type { TestContext } from "vitest";
import { admitGroup } from "../../../scripts/processes/admit-group.ts";
import { NameServer } from "../../../scripts/processes/name-server.ts";
import { needs } from "../../../scripts/suite/needs.ts";
import { until } from "../../node/test/until.ts";
import { heldPort } from "./held-port.ts";
import { type App, type Machine, newMachine } from "./instances.ts";

// A `Platform` runs a service without lasting disks in a `ProcessGroup`. It gives each process an address,
// a directory and a record in a name server. It can copy directories, cut processes apart or off their
// backup target, freeze a second name server, and let machines die while they stay listed.

const firewall = fileURLToPath(new URL("cuts.cjs", import.meta.url));
const usualName = "peers.test";

/** An application with an address and a data directory to itself. */
export type Pod = App & { readonly host: string; readonly dataDir: string };

/** What sets a pod apart from the usual one. */
export interface PodOptions {
  /** The names that it looks up, and that list it from its start on. */
  readonly names?: readonly string[];
  readonly host?: string;
  /** A directory of which it starts with a copy. */
  readonly copyOf?: string;
  /** The directory of an earlier pod, which it takes over. */
  readonly dataDir?: string;
  /** Whether it asks the second name server. */
  readonly asksSecond?: boolean;
  readonly variables?: Readonly<Record<string, string>>;
}

/** What all pods of a platform have. */
export interface PlatformOptions {
  /**
   * Whether they do without a secret. Pods that wait for their group keep asking one another, and the TLS
   * handshakes of a few such tests would take a whole processor.
   */
  readonly isInsecure?: boolean;
  /** Whether `cut` works. */
  readonly hasFirewall?: boolean;
  /** Whether they share a directory as their backup target. */
  readonly hasTarget?: boolean;
}

/**
 * A platform that does only what its test says: nothing is unlisted or replaced by itself. Its pods wait
 * for a lost majority for 10 s, so a claim is renewed every 2 s, and holds for 6 s.
 */
export class Platform {
  readonly machine: Machine;
  readonly port: number;
  /** The directory of the backups. Each host has its own link to it, as if it were mounted there. */
  readonly target: string;
  readonly nameServer: NameServer;
  /** It has the same records as the first, until it is frozen. */
  readonly secondServer: NameServer;
  readonly #hasTarget: boolean;
  readonly #mounts = new Map<string, string>();
  readonly #variables: Readonly<Record<string, string>>;
  readonly #cutsPath: string;
  #cuts: readonly string[] = [];
  #isFrozen = false;
  #hostCount = 0;
  #podCount = 0;

  /** Waits until the machine has capacity for one more platform beside those of concurrent tests. */
  static async open(context: TestContext, options: PlatformOptions = {}): Promise<Platform> {
    needs("more loopback addresses");
    await admitGroup(context);
    const names = await Promise.all([NameServer.start(), NameServer.start()]);
    for (const server of names) context.onTestFinished(() => server.close());
    const port = await heldPort(context);
    return new Platform(await newMachine(context), names, port, options);
  }

  private constructor(
    machine: Machine,
    names: readonly [NameServer, NameServer],
    port: number,
    options: PlatformOptions,
  ) {
    this.machine = machine;
    this.port = port;
    [this.nameServer, this.secondServer] = names;
    this.#hasTarget = options.hasTarget === true;
    this.target = join(machine.directory, "target");
    mkdirSync(this.target);
    this.#cutsPath = join(machine.directory, "cuts");
    this.heal();
    const agent = `${process.env["NODE_OPTIONS"] ?? ""} --require ${JSON.stringify(firewall)}`;
    this.#variables = {
      QUORATE_LOSS_WAIT_MS: "10000",
      ...(options.isInsecure === true
        ? { QUORATE_INSECURE: "1" }
        : { QUORATE_SECRET: newSecret() }),
      ...(options.hasFirewall === true && { NODE_OPTIONS: agent, CUTS: this.#cutsPath }),
    };
  }

  /** Returns a host that no pod has had. */
  newHost(): string {
    return `127.0.1.${++this.#hostCount}`;
  }

  /** Returns a data directory that no pod has had, which may be a copy of another. */
  newDirectory(copyOf?: string): string {
    const dataDir = join(this.machine.directory, `pod-${++this.#podCount}`);
    if (copyOf !== undefined) cpSync(copyOf, dataDir, { recursive: true, filter: isCopied });
    return dataDir;
  }

  /** Starts a pod, and does not wait for it. */
  start(options: PodOptions = {}): Pod {
    const { names = [usualName], host = this.newHost(), copyOf, variables } = options;
    const dataDir = options.dataDir ?? this.newDirectory(copyOf);
    const { address } = options.asksSecond === true ? this.secondServer : this.nameServer;
    for (const name of names) this.list(host, name);
    const sources = names.map((name) => `dns://${address}/${name}:${this.port}`);
    const app = this.machine.start(
      {
        QUORATE_DISCOVER: sources.join(),
        QUORATE_LISTEN: `${host}:${this.port}`,
        QUORATE_DATA_DIR: dataDir,
        // As in the shipped files for platforms without lasting disks.
        QUORATE_ON_LOSS: "auto",
        ...(this.#hasTarget && {
          QUORATE_BACKUP: this.#mounts.get(host) ?? this.#mount(host, this.target),
        }),
        ...this.#variables,
        ...variables,
      },
      "hidden",
    );
    return Object.assign(app, { host, dataDir });
  }

  /** Starts three pods at once, and waits until all are ready. */
  startThree(options?: PodOptions): Promise<[Pod, Pod, Pod]> {
    const ready = (): Promise<Pod> => this.start(options).ready();
    return Promise.all([ready(), ready(), ready()]);
  }

  /** Signals all of `pods` at once, and unlists each when it has ended. */
  async stop(pods: readonly Pod[], signal: NodeJS.Signals): Promise<void> {
    await Promise.all(
      pods.map(({ process, host }) => process.stop(signal).then(() => this.unlist(host))),
    );
  }

  /** Waits until the target has a backup, and its newest claim names `count` voters. */
  untilNamed(count: number): Promise<void> {
    const isNamed = async (): Promise<boolean> => {
      const names = (await readdir(this.target)).toSorted();
      const newest = names.findLast((name) => name.startsWith("claim-"));
      if (newest === undefined || !names.some((name) => name.startsWith("backup-"))) return false;
      // The claim may just have been pruned.
      const text = await readFile(join(this.target, newest), "utf8").catch(() => "{}");
      return (JSON.parse(text) as { lease?: { voters: unknown[] } }).lease?.voters.length === count;
    };
    return until(`the claim names ${count} voters`, isNamed, 180_000);
  }

  /** Lets the machines of `pods` die: their addresses fall silent, and stay listed. */
  async powerOff(pods: readonly Pod[]): Promise<void> {
    this.cut(["*"], hostsOf(pods));
    await Promise.all(pods.map(({ process }) => process.kill()));
  }

  list(host: string, name: string = usualName): void {
    for (const { records } of this.#informed) {
      records.set(name, [...new Set(records.get(name)).add(host)]);
    }
  }

  /** Takes `host` out of all names. */
  unlist(host: string): void {
    for (const { records } of this.#informed) {
      for (const [name, hosts] of records) {
        records.set(
          name,
          hosts.filter((each) => each !== host),
        );
      }
    }
  }

  /** From now on, the second name server answers from its last view. */
  freezeSecond(): void {
    this.#isFrozen = true;
  }

  /** Cuts `some` off from `others` too, from a moment later on. All still reach the name servers. */
  cut(some: readonly string[], others: readonly string[]): void {
    const pairs = some.flatMap((a) => others.flatMap((b) => [`${a} ${b}`, `${b} ${a}`]));
    this.#cuts = [...this.#cuts, ...pairs];
    writeFileSync(`${this.#cutsPath}.new`, this.#cuts.join("\n"));
    renameSync(`${this.#cutsPath}.new`, this.#cutsPath);
  }

  /** Lets every call of `hosts` to the target fail. */
  cutFromTarget(hosts: readonly string[]): void {
    // The link leads to a file. If it led nowhere, a listing that is under way would only miss some files.
    for (const host of hosts) this.#mount(host, this.#cutsPath);
  }

  connectToTarget(hosts: readonly string[]): void {
    for (const host of hosts) this.#mount(host, this.target);
  }

  /** Ends the cuts between pods. */
  reconnect(): void {
    this.#cuts = [];
    this.cut([], []);
  }

  /** Ends all cuts, those from the target too. */
  heal(): void {
    this.reconnect();
    this.connectToTarget([...this.#mounts.keys()]);
  }

  get #informed(): readonly NameServer[] {
    return this.#isFrozen ? [this.nameServer] : [this.nameServer, this.secondServer];
  }

  #mount(host: string, source: string): string {
    const path = join(this.machine.directory, `mount-${host}`);
    symlinkSync(source, `${path}.new`);
    renameSync(`${path}.new`, path);
    this.#mounts.set(host, path);
    return path;
  }
}

export function hostsOf(pods: readonly Pod[]): string[] {
  return pods.map(({ host }) => host);
}

export function outputOf(apps: readonly App[]): string {
  return apps.map(({ process }) => process.output).join("");
}

/** The tools that build images and take snapshots leave out sockets. */
function isCopied(path: string): boolean {
  return !lstatSync(path).isSocket();
}

/** Expects that all of `apps` are distinct members of one group, which has just the `keys`. */
export async function expectOneGroup(
  { expect }: TestContext,
  apps: readonly App[],
  keys: string,
): Promise<void> {
  const askAll = (line: string): Promise<string[]> => Promise.all(apps.map((app) => app.ask(line)));
  expect(await askAll("keys")).toEqual(apps.map(() => keys));
  expect(new Set(apps.map(({ origins }) => origins.at(-1))).size).toBe(1);
  expect(new Set(await askAll("status id")).size).toBe(apps.length);
}
