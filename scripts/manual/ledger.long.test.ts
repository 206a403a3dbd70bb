// The ledger of examples/sqlite, with real processes and default options.
import { cpSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { DatabaseSync } from "node:sqlite";
import { setTimeout as delay } from "node:timers/promises";
import { connect } from "quorate/connect";
import { freePorts } from "quorate/testing";
import { expect, onTestFinished, test } from "vitest";
import type { ledger } from "../../examples/sqlite/ledger.ts";
import { until } from "../../packages/node/test/until.ts";
import { at } from "../at.ts";
import { fetchFresh } from "../processes/fetch.ts";
import type { Subprocess } from "../processes/group.ts";
import { testProcesses } from "../processes/of-test.ts";
import { needs } from "../suite/needs.ts";
import { root } from "../tree.ts";
import { emptyProject, inProject } from "./project.ts";

/** What the account "bank" of each tenant begins with. */
const capital = 1_000_000;
/** A step may take long on a busy machine, with hundreds of databases on it. */
const patienceMs = 240_000;
const token = "secret";
const newStep = "ALTER TABLE accounts ADD COLUMN currency TEXT NOT NULL DEFAULT 'EUR'";

/** The processes of a copy of the example. Hosts 1 to 3 found the cluster, and host 4 can join it. */
async function exampleHosts() {
  const processes = testProcesses();
  const [folder, ports] = [emptyProject(processes), await freePorts(8)];
  for (const name of ["ledger.ts", "server.ts"]) {
    cpSync(join(root, "examples/sqlite", name), join(folder, name));
  }
  const running = new Map<number, Subprocess>();
  const addressOf = (id: number): string => `127.0.0.1:${ports[id + 3]}`;
  async function run(...words: string[]) {
    const command = processes.node([join(root, "bin/quorate.js"), ...words], inProject(folder));
    return { ...(await command.exited), stdout: command.stdout, output: command.output };
  }
  return {
    folder,
    addressOf,
    urls: ports.slice(0, 4).map((port) => `http://127.0.0.1:${port}`),
    stop: async (id: number, signal: NodeJS.Signals) =>
      (await running.get(id)?.stop(signal))?.status,
    async start(id: number): Promise<void> {
      const cluster = (id === 4 ? [4] : [1, 2, 3]).map((each) => `${each}=${addressOf(each)}`);
      const flags = [`--id=${id}`, `--cluster=${cluster.join()}`, `--port=${ports[id - 1]}`];
      const args = ["server.ts", ...flags, ...(id === 4 ? ["--join"] : [])];
      running.set(id, processes.node(args, inProject(folder, { TOKEN: token })));
      await running.get(id)?.printed(/listens/);
    },
    /** Runs the command, and demands that it succeeds. */
    async quorate(...words: string[]): Promise<string> {
      const { status, stdout, output } = await run(...words);
      expect(status, output).toBe(0);
      return stdout;
    },
    async untilWell(id: number): Promise<void> {
      const isWell = async (): Promise<boolean> => {
        for (const each of [2, 3, 4]) {
          expect(running.get(each)?.isRunning, `host ${each} runs`).toBe(true);
        }
        return (await run("status", `--endpoints=dir:data/${id}`)).status === 0;
      };
      await until(`host ${id} finds no trouble`, isWell, patienceMs);
    },
  };
}

/** The client of one tenant. Each transfer moves one cent to a new account, so one that is made twice shows. */
class Tenant {
  readonly name: string;
  readonly client;
  /** The payees of the transfers that the tenant must have. */
  paid: string[] = [];
  #count = 0;

  constructor(name: string, urls: readonly string[]) {
    this.name = name;
    this.client = connect<typeof ledger>([...urls], { token, group: name, timeoutMs: patienceMs });
  }

  async signUp(url: string): Promise<void> {
    const request = { method: "PUT", headers: { authorization: `Bearer ${token}` } };
    const isMade = async () => (await fetchFresh(`${url}/tenants/${this.name}`, request)).ok;
    await until(`${this.name} is signed up`, isMade, patienceMs);
    await this.client.deposit("bank", capital);
  }

  /** Every other transfer has an idempotency key, and the rest rely on the client's session. */
  async transfer(): Promise<void> {
    const payee = `payee-${++this.#count}`;
    await this.pay(payee, this.#count % 2 === 1);
    this.paid.push(payee);
  }

  async pay(payee: string, hasKey: boolean): Promise<void> {
    await this.client.with(hasKey ? { idempotencyKey: payee } : {}).transfer("bank", payee, 1);
  }

  /** Demands exactly the transfers in `paid`, and the columns in `more`. */
  async check(more: object = {}): Promise<void> {
    const accounts = [
      { name: "bank", cents: capital - this.paid.length, ...more },
      ...this.paid.toSorted().map((name) => ({ name, cents: 1, ...more })),
    ];
    expect(await this.client.accounts(), this.name).toEqual(accounts);
  }
}

async function forAll(tenants: readonly Tenant[], work: (tenant: Tenant) => Promise<unknown>) {
  const left = tenants.values();
  const worker = async (): Promise<void> => {
    for (const tenant of left) await work(tenant);
  };
  await Promise.all(Array.from({ length: 10 }, worker));
}

/** Runs `work` while callers make transfers, of which none may fail. `progress` waits for one in every tenant. */
async function underLoad(
  tenants: readonly Tenant[],
  work: (progress: () => Promise<void>) => Promise<void>,
): Promise<void> {
  let [turn, isLoaded] = [0, true];
  onTestFinished(() => void (isLoaded = false));
  const callers = Array.from({ length: 16 }, async () => {
    while (isLoaded) {
      await at(tenants, turn++ % tenants.length).transfer();
      await delay(50);
    }
  });
  const progress = async (): Promise<void> => {
    const counts = tenants.map(({ paid }) => paid.length);
    const hasGoneOn = () => tenants.every(({ paid }, place) => paid.length > at(counts, place));
    await until("every tenant makes a transfer", hasGoneOn, patienceMs);
  };
  await Promise.all([work(progress).finally(() => (isLoaded = false)), ...callers]);
}

test("100 tenants lose and double no transfer through kills, a restore, moves and a new schema", async () => {
  needs("signals");
  const hosts = await exampleHosts();
  const at2 = "--endpoints=dir:data/2";
  await Promise.all([1, 2, 3].map(hosts.start));
  const tenants = Array.from({ length: 100 }, (_, n) => new Tenant(`tenant-${n}`, hosts.urls));
  await forAll(tenants, (tenant) => tenant.signUp(at(hosts.urls, 0)));

  await underLoad(tenants, async (progress) => {
    for (const ids of [[1], [2], [1, 2, 3]]) {
      await progress();
      await Promise.all(ids.map((id) => hosts.stop(id, "SIGKILL")));
      if (ids.length === 1) await progress();
      await Promise.all(ids.map(hosts.start));
    }
    await progress();
  });
  await forAll(tenants, (tenant) => tenant.check());

  // A backup has all that was acknowledged before it began, and perhaps more.
  const saved = new Map(tenants.map((tenant) => [tenant, [...tenant.paid]]));
  await underLoad(tenants, async (progress) => {
    await hosts.quorate("snapshot", "save", "backups/", "--all", at2);
    await progress();
  });
  const restored = tenants.slice(0, 5);
  await forAll(restored, async (tenant) => {
    const [backup, file] = [`backups/${tenant.name}.qsnap`, `${tenant.name}.sqlite`];
    await hosts.quorate("snapshot", "extract", backup, file);
    using database = new DatabaseSync(join(hosts.folder, file));
    const rows = database.prepare("SELECT payee FROM transfers").all();
    tenant.paid = rows.map(({ payee }) => String(payee));
    expect(tenant.paid).toEqual(expect.arrayContaining(saved.get(tenant) ?? []));
    await hosts.quorate("group", "remove", tenant.name, at2, `--timeout-ms=${patienceMs}`);
  });
  await hosts.quorate(
    "snapshot",
    "restore",
    "backups/",
    "--all",
    at2,
    `--timeout-ms=${patienceMs}`,
  );
  await forAll(restored, (tenant) => tenant.pay("payee-1", true));
  await forAll(tenants, (tenant) => tenant.check());

  // The log of a restored tenant lacks its first transfers, so its database itself has to move.
  await underLoad(tenants, async (progress) => {
    await hosts.start(4);
    await hosts.quorate(
      "member",
      "add",
      "4",
      hosts.addressOf(4),
      at2,
      `--timeout-ms=${patienceMs}`,
    );
    await hosts.quorate("member", "remove", "1", at2);
    await hosts.stop(1, "SIGKILL");
    await progress();
  });
  await forAll(tenants, (tenant) => tenant.check());

  const path = join(hosts.folder, "ledger.ts");
  writeFileSync(path, readFileSync(path, "utf8").replace(/^ {2}\],$/m, `"${newStep}"],`));
  await underLoad(tenants, async (progress) => {
    for (const id of [2, 3, 4]) {
      expect(await at(tenants, 0).client.accounts()).not.toHaveProperty("0.currency");
      expect(await hosts.stop(id, "SIGTERM")).toBe(0);
      await hosts.start(id);
      await hosts.untilWell(id);
    }
    await progress();
  });
  await forAll(tenants, async ({ name, client }) => {
    const hasStep = async () => (await client.accounts()).every((row) => "currency" in row);
    await until(`the step has run for ${name}`, hasStep, patienceMs);
  });

  // Each host answers from its own databases.
  for (const url of hosts.urls.slice(1)) {
    await forAll(tenants, ({ name, paid }) =>
      Object.assign(new Tenant(name, [url]), { paid }).check({ currency: "EUR" }),
    );
  }
});
