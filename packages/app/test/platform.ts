import { cpSync, lstatSync, renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { newSecret } from "@quorate/node";
import type { TestContext } from "vitest";
import { NameServer } from "../../../scripts/processes/name-server.ts";
import { heldPort } from "./held-port.ts";
import { type App, type Machine, newMachine } from "./instances.ts";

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
}

/**
 * A platform that does only what its test says: nothing is unlisted or replaced by itself. Its pods wait
 * for a lost majority for the least time that counts.
 */
export class Platform {
  readonly machine: Machine;
  readonly port: number;
  readonly #names: NameServer;
  readonly #variables: Readonly<Record<string, string>>;
  readonly #cutsPath: string;
  #hostCount = 0;
  #podCount = 0;

  static async open(context: TestContext, options: PlatformOptions = {}): Promise<Platform> {
    const names = await NameServer.start();
    context.onTestFinished(() => names.close());
    const port = await heldPort(context);
    return new Platform(await newMachine(context), names, port, options);
  }

  private constructor(machine: Machine, names: NameServer, port: number, options: PlatformOptions) {
    this.machine = machine;
    this.port = port;
    this.#names = names;
    this.#cutsPath = join(machine.directory, "cuts");
    this.heal();
    const agent = `${process.env["NODE_OPTIONS"] ?? ""} --require ${JSON.stringify(firewall)}`;
    this.#variables = {
      QUORATE_LOSS_WAIT_MS: "20000",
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

  /** Starts a pod, and does not wait for it. */
  start(options: PodOptions = {}): Pod {
    const { names = [usualName], host = this.newHost(), copyOf, variables } = options;
    const dataDir = join(this.machine.directory, `pod-${++this.#podCount}`);
    if (copyOf !== undefined) cpSync(copyOf, dataDir, { recursive: true, filter: isCopied });
    for (const name of names) this.list(host, name);
    const sources = names.map((name) => `dns://${this.#names.address}/${name}:${this.port}`);
    const app = this.machine.start(
      {
        QUORATE_DISCOVER: sources.join(),
        QUORATE_LISTEN: `${host}:${this.port}`,
        QUORATE_DATA_DIR: dataDir,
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

  list(host: string, name: string = usualName): void {
    const { records } = this.#names;
    records.set(name, [...(records.get(name) ?? []), host]);
  }

  /** Takes `host` out of all names. */
  unlist(host: string): void {
    const { records } = this.#names;
    for (const [name, hosts] of records) {
      records.set(
        name,
        hosts.filter((each) => each !== host),
      );
    }
  }

  /** Cuts `some` off from `others`, from a moment later on. All still reach the name server. */
  cut(some: readonly string[], others: readonly string[]): void {
    const pairs = some.flatMap((a) => others.flatMap((b) => [`${a} ${b}`, `${b} ${a}`]));
    writeFileSync(`${this.#cutsPath}.new`, pairs.join("\n"));
    renameSync(`${this.#cutsPath}.new`, this.#cutsPath);
  }

  heal(): void {
    this.cut([], []);
  }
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
