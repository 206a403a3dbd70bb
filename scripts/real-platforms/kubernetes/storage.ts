import { at, listOf, parseJson, textAt } from "../../json.ts";
import { fetchFresh } from "../../processes/fetch.ts";
import type { ProcessGroup, Subprocess } from "../../processes/group.ts";
import { until } from "../until.ts";

const ids = [1, 2, 3];
const clientUrl = (id: number): string => `http://127.0.0.${id}:2379`;
const peerUrl = (id: number): string => `http://127.0.0.${id}:2380`;

/** The storage of the API server: three members of `quorate etcd`. */
export class Storage {
  readonly urls: readonly string[] = ids.map(clientUrl);
  readonly #processes: ProcessGroup;
  readonly #members = new Map<number, Subprocess>();

  constructor(processes: ProcessGroup) {
    this.#processes = processes;
    for (const id of ids) this.#start(id);
  }

  /** Kills the leader, and starts it again once the others have elected a new one. */
  async killLeader(): Promise<void> {
    const leader = await this.#leaderAmong(ids);
    await this.#members.get(leader)?.kill();
    await this.#leaderAmong(ids.filter((id) => id !== leader));
    this.#start(leader);
    await until("the former leader of the storage is back", async () => {
      const health = await fetchFresh(`${clientUrl(leader)}/health`);
      return textAt(parseJson(await health.text()), "health") === "true";
    });
  }

  /** The keys below a prefix that ends with a slash, without that prefix. The API server's cache has no part. */
  async keysBelow(prefix: string): Promise<readonly string[]> {
    const range = { key: btoa(prefix), range_end: btoa(prefix.replace(/\/$/, "0")) };
    const request = { method: "POST", body: JSON.stringify(range) };
    const answer = await fetchFresh(`${clientUrl(1)}/v3/kv/range`, request);
    const entries = listOf(at(parseJson(await answer.text()), "kvs"));
    return entries.map((entry) => atob(textAt(entry, "key") ?? "").slice(prefix.length));
  }

  #leaderAmong(candidates: readonly number[]): Promise<number> {
    return until("the storage has a leader", async () => {
      for (const id of candidates) {
        const url = `${clientUrl(id)}/v3/maintenance/status`;
        const answer = await fetchFresh(url, { method: "POST", body: "{}" });
        const status = parseJson(await answer.text());
        const leader = textAt(status, "leader");
        if (leader !== undefined && leader === textAt(at(status, "header"), "member_id")) return id;
      }
      return undefined;
    });
  }

  #start(id: number): void {
    const flags = {
      name: `storage${id}`,
      "data-dir": `storage${id}`,
      "listen-client-urls": clientUrl(id),
      "advertise-client-urls": clientUrl(id),
      "listen-peer-urls": peerUrl(id),
      "initial-advertise-peer-urls": peerUrl(id),
      "initial-cluster": ids.map((each) => `storage${each}=${peerUrl(each)}`).join(),
    };
    const args = Object.entries(flags).flatMap(([name, value]) => [`--${name}`, value]);
    const command = ["project/node_modules/.bin/quorate", "etcd", ...args];
    this.#members.set(id, this.#processes.node(command, { keptBytes: 20_000 }));
  }
}
