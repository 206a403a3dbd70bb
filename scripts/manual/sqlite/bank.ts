import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { Client } from "quorate/client";
import { checkHistoryText, describeReport } from "quorate/sim";
import { freePorts } from "quorate/testing";
import { expect, onTestFinished } from "vitest";
import { until } from "../../../packages/node/test/until.ts";
import { fetchFresh, isRefused } from "../../processes/fetch.ts";
import type { Subprocess } from "../../processes/group.ts";
import { testProcesses } from "../../processes/of-test.ts";
import { needs } from "../../suite/needs.ts";
import { root } from "../../tree.ts";

/** The folder of the compiled example. */
export const example: string = join(root, "examples/sqlite");

/** What `faults.mjs` can make a state machine do. */
type Fault = "hang in apply" | "die in a transaction" | "die in a restore" | "die after a restore";

/** An answer of the example, with its HTTP status. */
interface Answer {
  readonly status: number;
  readonly rows?: readonly { readonly amount: number }[];
}

/** Sends a request such as `GET /bookings?of=ann`. A lost connection gets the status that has the same outcome. */
export async function request(origin: string, line: string): Promise<Answer> {
  const [method = "", path = ""] = line.split(" ");
  try {
    const response = await fetchFresh(`${origin}${path}`, { method });
    return Object.assign({ status: response.status }, await response.json());
  } catch (error) {
    return { status: isRefused(error) ? 503 : 504 };
  }
}

/** The processes of examples/sqlite with default options, their clients, and the history of their calls. */
export class Bank {
  /** The members that the clients call. */
  ids = [1, 2, 3];
  readonly #processes = testProcesses();
  readonly #data = this.#processes.directory();
  readonly #nodes = new Map<number, Subprocess>();
  readonly #history: object[] = [{ history: 1, model: "kv" }];
  readonly #accounts = new Set<string>();
  readonly #depositCounts = new Map<number, number>();
  readonly #ending = new AbortController();
  readonly #clients: Promise<void>[] = [];
  /** The ports of up to six members for their peers, and then those for HTTP. */
  #ports: number[] = [];

  static async start(): Promise<Bank> {
    needs("POSIX files");
    const bank = new Bank();
    bank.#ports = await freePorts(12);
    await bank.restart(...bank.ids);
    onTestFinished(() => bank.#ending.abort());
    for (let client = 0; client < 6; client++) bank.#clients.push(bank.#keepCalling(client % 3));
    await bank.progress();
    return bank;
  }

  address(id: number): string {
    return `127.0.0.1:${this.#ports[id - 1] ?? 0}`;
  }

  node(id: number): Subprocess {
    return this.#nodes.get(id) ?? expect.unreachable(`node ${id} was never started`);
  }

  /** Starts a process for `id`. The members after the third join the group. */
  launch(id: number, fault?: Fault): Subprocess {
    const cluster = (id > 3 ? [id] : [1, 2, 3]).map((each) => `${each}=${this.address(each)}`);
    const args = [
      `--import=${new URL("faults.mjs", import.meta.url).href}`,
      join(example, "server.ts"),
      `--id=${id}`,
      `--cluster=${cluster.join()}`,
      `--port=${this.#ports[id + 5] ?? 0}`,
      `--data=${this.#data}`,
      ...(id > 3 ? ["--join"] : []),
    ];
    return this.#processes.node(args, { ipc: true, env: { FAULT: fault ?? "" } });
  }

  /** Kills members at the same moment if they run, and starts them. */
  async restart(...ids: number[]): Promise<void> {
    await Promise.all(ids.map(async (id) => this.#nodes.get(id)?.kill()));
    for (const id of ids) this.#nodes.set(id, this.launch(id));
    await Promise.all(ids.map((id) => this.node(id).printed(/listens/)));
  }

  /** Where the command reaches member `id`. */
  endpoint(id: number): string {
    return `dir:${join(this.#data, `${id}`)}`;
  }

  inject(id: number, fault: Fault): void {
    this.node(id).send({ fault });
  }

  ask(id: number, line: string): Promise<Answer> {
    return request(`http://127.0.0.1:${this.#ports[id + 5] ?? 0}`, line);
  }

  /** Waits until one of `ids` says that it leads. */
  async leader(ids = this.ids): Promise<number> {
    let leader = 0;
    await until("a member leads", async () => {
      for (const id of ids) if ((await this.#leaderAt(id)) === id) leader = id;
      return leader !== 0;
    });
    return leader;
  }

  /** Waits until each of `ids` has acknowledged further deposits. */
  async progress(ids = this.ids): Promise<void> {
    const before = new Map(this.#depositCounts);
    await until(`deposits succeed at ${ids.join()}`, () =>
      ids.every((id) => (this.#depositCounts.get(id) ?? 0) >= (before.get(id) ?? 0) + 5),
    );
  }

  /** Ends the clients, reads every account from every member, and checks the whole history. */
  async check(): Promise<void> {
    this.#ending.abort();
    await Promise.all(this.#clients);
    for (const account of this.#accounts) {
      for (const id of this.ids) {
        await until(`node ${id} reads`, () => this.#call(id, "get", account));
      }
    }
    const report = checkHistoryText(this.#history.map((event) => JSON.stringify(event)).join("\n"));
    expect(report.verdict === "ok" ? "ok" : describeReport(report)).toBe("ok");
    expect(this.#processes.log).not.toMatch(/state_machine_failed|SqliteError/);
  }

  async #leaderAt(id: number): Promise<number | undefined> {
    const client = new Client({ endpoints: [this.endpoint(id)] });
    const status = await client.status(this.endpoint(id)).catch(() => undefined);
    client.close();
    return status?.leader;
  }

  async #keepCalling(place: number): Promise<void> {
    for (let count = 0; !this.#ending.signal.aborted; count++) {
      // The checker's work grows steeply with the deposits to an account whose outcome is unknown.
      const account = `account-${Math.floor(this.#history.length / 80)}`;
      this.#accounts.add(account);
      const isDone = await this.#call(
        this.ids[place] ?? 0,
        count % 2 === 0 ? "append" : "get",
        account,
      );
      if (!isDone) await delay(100);
    }
  }

  /** To the checker, an account is a text to which each deposit appends its amount, which is unique. */
  async #call(id: number, op: "get" | "append", key: string): Promise<boolean> {
    const client = this.#history.length;
    const isRead = op === "get";
    this.#history.push({ client, type: "invoke", op, key, value: isRead ? null : `${client};` });
    const line = isRead ? `GET /bookings?of=${key}` : `POST /deposit?to=${key}&amount=${client}`;
    const { status, rows = [] } = await this.ask(id, line);
    const type = { 200: "ok", 503: "fail", 504: "info" }[status] ?? `status ${status}`;
    const amounts = isRead ? rows.map(({ amount }) => `${amount};`).toReversed() : [];
    this.#history.push({ client, type, ...(isRead && { value: amounts.join("") || null }) });
    if (type === "ok" && !isRead) {
      this.#depositCounts.set(id, (this.#depositCounts.get(id) ?? 0) + 1);
    }
    return type === "ok";
  }
}
