import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { freePorts } from "quorate/testing";
import { expect, onTestFinished } from "vitest";
import { fetchFresh } from "../../../../scripts/processes/fetch.ts";
import type { Subprocess } from "../../../../scripts/processes/group.ts";
import { testProcesses } from "../../../../scripts/processes/of-test.ts";
import { releaseOf, unpackRelease } from "../../../../scripts/processes/released.ts";
import { root } from "../../../../scripts/tree.ts";
import { until } from "../../../node/test/until.ts";
import { type Ended, run } from "../command-process.ts";

/** The folder of the compiled example. */
export const example: string = join(root, "examples/shards");

/** What the account "bank" of each tenant begins with. */
const capital = 1_000_000;
/** A step may take long on a busy machine, with hundreds of copies on it. */
const patienceMs = 600_000;

/** What the clients know of a tenant. Each transfer moves 1 to an account that is named as its key. */
interface Ledger {
  /** The transfers that the tenant's present group must have. */
  acknowledged: Set<string>;
  /** Counts the deletions, since the answer of a deleted group may arrive late. */
  deletionCount: number;
}

/** The processes of the example's wallet service with default options, and clients that make transfers. */
export class Wallets {
  readonly ids: readonly number[];
  readonly #processes = testProcesses();
  readonly #data = this.#processes.directory();
  readonly #hosts = new Map<number, Subprocess>();
  readonly #ledgers = new Map<string, Ledger>();
  readonly #clients: Promise<void>[] = [];
  /** The ports of the hosts for each other, and then those for HTTP. */
  readonly #ports: readonly number[];
  #isLoaded = false;
  #transferCount = 0;
  #acknowledgedCount = 0;
  #requestCount = 0;

  private constructor(ports: readonly number[]) {
    this.#ports = ports;
    this.ids = Array.from({ length: ports.length / 2 }, (_, at) => at + 1);
    onTestFinished(() => void (this.#isLoaded = false));
  }

  /** Starts `count` hosts, with the library of the release `version` if that is given. */
  static async start(count: number, version?: string): Promise<Wallets> {
    const wallets = new Wallets(await freePorts(2 * count));
    const folder = version === undefined ? example : wallets.#exampleWith(version);
    await Promise.all(wallets.ids.map((id) => wallets.#launch(id, folder)));
    return wallets;
  }

  dataDirOf(id: number): string {
    return join(this.#data, String(id));
  }

  /** Runs the command at a host. */
  command(id: number, ...args: string[]): Promise<Ended> {
    return run([...args, `--endpoints=dir:${this.dataDirOf(id)}`]);
  }

  /** Runs the command at a host, and demands that it succeeds. */
  async succeed(id: number, ...args: string[]): Promise<string> {
    const { exit, stdout, stderr } = await this.command(id, ...args);
    expect(exit.status, stdout + stderr).toBe(0);
    return stdout;
  }

  async stop(id: number, signal: "SIGTERM" | "SIGKILL"): Promise<void> {
    await this.#hosts.get(id)?.stop(signal);
  }

  /** Starts a host again with today's library, and waits as the guide says. */
  async restart(id: number, signal: "SIGTERM" | "SIGKILL"): Promise<void> {
    await this.stop(id, signal);
    await this.#launch(id, example);
    const isWell = async (): Promise<boolean> =>
      (await this.command(id, "status")).exit.status === 0;
    await until(`host ${id} is ready, and has no findings`, isWell, patienceMs);
  }

  async create(tenant: string): Promise<void> {
    expect(await this.#persist("PUT", tenant)).toBe(200);
    expect(
      await this.#persist("POST", `${tenant}/deposit?to=bank&amount=${capital}`, "capital"),
    ).toBe(200);
    this.#ledgers.set(tenant, { acknowledged: new Set(), deletionCount: 0 });
  }

  /** The transfers that each tenant has acknowledged so far, and that a backup must therefore have. */
  acknowledged(): ReadonlyMap<string, readonly string[]> {
    return new Map(
      [...this.#ledgers].map(([tenant, ledger]) => [tenant, [...ledger.acknowledged]]),
    );
  }

  /** Deletes a tenant. If it is restored, it must have the transfers in `saved`. */
  async delete(tenant: string, saved: readonly string[] = []): Promise<void> {
    expect(await this.#persist("DELETE", tenant)).toBe(200);
    this.expectOf(tenant, saved);
  }

  /** From now on, `tenant` must have the transfers in `saved`, and those that begin later. */
  expectOf(tenant: string, saved: readonly string[]): void {
    const ledger = this.#ledgers.get(tenant) ?? { acknowledged: new Set(), deletionCount: 0 };
    this.#ledgers.set(tenant, ledger);
    ledger.acknowledged = new Set(saved);
    ledger.deletionCount += 1;
  }

  /** Makes a transfer, and repeats it at one host after another until it is answered. */
  async transfer(tenant: string, key = `t${++this.#transferCount}`): Promise<number> {
    const ledger = this.#ledgers.get(tenant);
    const deletionCount = ledger?.deletionCount;
    const status = await this.#persist(
      "POST",
      `${tenant}/transfer?from=bank&to=${key}&amount=1`,
      key,
    );
    expect([200, 404]).toContain(status);
    if (status !== 200) return status;
    this.#acknowledgedCount += 1;
    if (ledger?.deletionCount === deletionCount) ledger?.acknowledged.add(key);
    return status;
  }

  /** Starts clients that call all tenants in turn, the deleted ones too. */
  startLoad(clientCount: number): void {
    const tenants = [...this.#ledgers.keys()];
    this.#isLoaded = true;
    const keepCalling = async (): Promise<void> => {
      while (this.#isLoaded) {
        await this.transfer(tenants[this.#transferCount % tenants.length] ?? "");
        await delay(20);
      }
    };
    for (let client = 0; client < clientCount; client++) this.#clients.push(keepCalling());
  }

  /** Waits until `count` more transfers are acknowledged. */
  async progress(count: number): Promise<void> {
    const goal = this.#acknowledgedCount + count;
    const reached = until("transfers succeed", () => this.#acknowledgedCount >= goal, patienceMs);
    await Promise.race([reached, ...this.#clients]);
  }

  async stopLoad(): Promise<void> {
    this.#isLoaded = false;
    await Promise.all(this.#clients);
  }

  /** Demands that `tenant` has each of its acknowledged transfers, and none twice. */
  async check(tenant: string): Promise<void> {
    const required = [...(this.#ledgers.get(tenant)?.acknowledged ?? [])];
    let body: unknown;
    expect(await this.#persist("GET", tenant, undefined, (given) => (body = given))).toBe(200);
    const { bank, ...accounts } = body as Record<string, number>;
    expect(
      Object.entries(accounts).filter(([, balance]) => balance !== 1),
      tenant,
    ).toEqual([]);
    expect(bank, tenant).toBe(capital - Object.keys(accounts).length);
    expect(
      required.filter((key) => !(key in accounts)),
      tenant,
    ).toEqual([]);
  }

  async #persist(
    method: string,
    path: string,
    key?: string,
    onBody?: (body: unknown) => void,
  ): Promise<number> {
    const headers = key === undefined ? {} : { "idempotency-key": key };
    let status = 0;
    const attempt = async (): Promise<boolean> => {
      const port = this.#ports[this.ids.length + (this.#requestCount++ % this.ids.length)];
      try {
        const response = await fetchFresh(`http://127.0.0.1:${port}/tenants/${path}`, {
          method,
          headers,
        });
        const body: unknown = await response.json();
        onBody?.(body);
        ({ status } = response);
      } catch {
        // The host is down, or has gone down during the request.
        return false;
      }
      return status !== 503 && status !== 504;
    };
    await until(`an answer to ${method} ${path}`, attempt, patienceMs);
    return status;
  }

  async #launch(id: number, folder: string): Promise<void> {
    const cluster = this.ids.map((each) => `${each}=127.0.0.1:${this.#ports[each - 1]}`);
    const port = this.#ports[this.ids.length + id - 1];
    const args = [
      `--id=${id}`,
      `--cluster=${cluster.join()}`,
      `--port=${port}`,
      `--data=${this.#data}`,
    ];
    const host = this.#processes.node([join(folder, "server.ts"), ...args]);
    this.#hosts.set(id, host);
    await host.printed(/listens/);
  }

  /** Copies the example into a folder, in which it imports a release. */
  #exampleWith(version: string): string {
    const folder = this.#processes.directory();
    const library = JSON.stringify(unpackRelease(releaseOf(version), folder));
    writeFileSync(join(folder, "package.json"), '{ "type": "module" }');
    for (const name of readdirSync(example).filter((each) => each.endsWith(".ts"))) {
      const code = readFileSync(join(example, name), "utf8");
      writeFileSync(join(folder, name), code.replaceAll('"quorate"', library));
    }
    return folder;
  }
}
