import { Agent, type IncomingMessage, request } from "node:http";
import { text } from "node:stream/consumers";
import { type Launch, padded, type Service } from "./service.ts";

/** The fields of etcd's answers that are read here. */
interface Answer {
  readonly header?: { readonly member_id: string };
  readonly kvs?: readonly { readonly value: string }[];
  readonly leader?: string;
  readonly raftTerm?: string;
}

/** Quorate's calls have this timeout by default. */
const timeoutMs = 5000;

/** The arguments of the etcd that `etcdService` calls. */
export function etcdFlags(launch: Launch): readonly string[] {
  const { id, cluster, dataDir } = launch;
  const peers = Object.entries(cluster).map(([name, address]) => `${name}=http://${address}`);
  return [
    `--name=${id}`,
    `--data-dir=${dataDir}`,
    `--listen-client-urls=${clientUrlOf(launch)}`,
    `--advertise-client-urls=${clientUrlOf(launch)}`,
    `--listen-peer-urls=http://${cluster[id] ?? ""}`,
    `--initial-advertise-peer-urls=http://${cluster[id] ?? ""}`,
    `--initial-cluster=${peers.join(",")}`,
  ];
}

/** Calls the JSON gateway of the etcd on this machine. */
export async function etcdService(launch: Launch): Promise<Service> {
  const agent = new Agent({ keepAlive: true });
  const url = clientUrlOf(launch);
  async function post(path: string, body: object): Promise<Answer> {
    const options = { method: "POST", agent, signal: AbortSignal.timeout(timeoutMs) };
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      request(`${url}/v3/${path}`, options, resolve).on("error", reject).end(JSON.stringify(body));
    });
    const answer = await text(response);
    // oxlint-disable-next-line typescript/no-unsafe-return -- etcd's API defines the answer
    if (response.statusCode === 200) return JSON.parse(answer);
    // etcd answers "too many requests" before it proposes.
    const outcome = response.statusCode === 429 ? "not-applied" : "unknown";
    throw Object.assign(new Error(answer), { code: `status ${response.statusCode ?? 0}`, outcome });
  }
  return {
    write: (key, value, bytes) =>
      post("kv/put", { key: btoa(String(key)), value: btoa(padded(value, bytes)) }),
    async read(key) {
      const { kvs: [entry] = [] } = await post("kv/range", { key: btoa(String(key)) });
      return entry === undefined ? null : Number.parseInt(atob(entry.value), 10);
    },
    async standing() {
      const { header, leader, raftTerm } = await post("maintenance/status", {});
      const voterCount = Object.keys(launch.cluster).length;
      return { isLeader: leader === header?.member_id, term: Number(raftTerm), voterCount };
    },
  };
}

function clientUrlOf({ id, cluster }: Launch): string {
  return `http://${new URL(`http://${cluster[id] ?? ""}`).hostname}:2379`;
}
