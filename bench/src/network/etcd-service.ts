import { type ClientHttp2Session, connect, constants, type IncomingHttpHeaders } from "node:http2";
import { BinaryReader } from "@bufbuild/protobuf/wire";
import { type Launch, padded, type Service } from "./service.ts";

/** Quorate's calls have this timeout by default. */
const timeoutMs = 5000;
/** In gRPC, a flag and a length come before each message. */
const prefixBytes = 5;
/** The numbers of these fields in etcd's `RangeResponse` and `KeyValue`. */
const fields = { kvs: 2, value: 5 };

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

/** Calls the etcd on this machine over one connection, as its own client does, but repeats no call. */
export async function etcdService(launch: Launch): Promise<Service> {
  const session = connect(clientUrlOf(launch), { maxSessionMemory: 1000 });
  return {
    write: (key, value, bytes) => call(session, "KV/Put", [String(key), padded(value, bytes)]),
    async read(key) {
      const entry = fieldOf(await call(session, "KV/Range", [String(key)]), fields.kvs)?.bytes();
      const value = fieldOf(entry, fields.value)?.bytes();
      return value === undefined ? null : Number.parseInt(Buffer.from(value).toString(), 10);
    },
    async raftStatus() {
      // Ids have 64 bits, which the JSON gateway gives as strings.
      const options = { method: "POST", body: "{}", signal: AbortSignal.timeout(60_000) };
      const response = await fetch(`${clientUrlOf(launch)}/v3/maintenance/status`, options);
      const status = await response.text();
      const digitsOf = (name: string) => new RegExp(`"${name}": *"(\\d+)"`).exec(status)?.[1];
      return {
        isLeader: digitsOf("leader") === digitsOf("member_id"),
        term: Number(digitsOf("raftTerm")),
        voterCount: Object.keys(launch.cluster).length,
      };
    },
  };
}

/** Makes a call of gRPC whose request has `texts` as its first fields, and resolves with the response. */
function call(
  session: ClientHttp2Session,
  method: string,
  texts: readonly string[],
): Promise<Uint8Array> {
  const stream = session.request({
    ":method": "POST",
    ":path": `/etcdserverpb.${method}`,
    "content-type": "application/grpc",
    te: "trailers",
  });
  const timer = setTimeout(() => stream.close(constants.NGHTTP2_CANCEL), timeoutMs);
  const chunks: Buffer[] = [];
  let end: IncomingHttpHeaders = {};
  stream.on("response", (headers) => (end = headers));
  stream.on("trailers", (headers: IncomingHttpHeaders) => (end = headers));
  stream.on("data", (chunk: Buffer) => chunks.push(chunk));
  stream.end(requestOf(texts));
  return new Promise((resolve, reject) => {
    stream.on("error", reject).on("close", () => {
      clearTimeout(timer);
      if (end["grpc-status"] === "0") return resolve(Buffer.concat(chunks).subarray(prefixBytes));
      const code = String(end["grpc-message"] ?? "timeout");
      const outcome = code.endsWith("too many requests") ? "not-applied" : "unknown";
      reject(Object.assign(new Error(code), { code, outcome }));
    });
  });
}

/** Encodes texts of ASCII as the fields 1, 2 and so on of a message, behind its prefix. */
function requestOf(texts: readonly string[]): Buffer {
  const varint = (value: number): number[] =>
    value < 128 ? [value] : [128 | (value & 127), ...varint(value >> 7)];
  const parts = texts.flatMap((text, index) => [
    Buffer.of(((index + 1) << 3) | 2, ...varint(text.length)),
    Buffer.from(text, "ascii"),
  ]);
  const request = Buffer.concat([Buffer.alloc(prefixBytes), ...parts]);
  request.writeUint32BE(request.length - prefixBytes, 1);
  return request;
}

/** A reader at the value of a field, if `message` has that field. */
function fieldOf(message: Uint8Array | undefined, field: number): BinaryReader | undefined {
  const reader = new BinaryReader(message ?? new Uint8Array(0));
  while (reader.pos < reader.len) {
    const [number, type] = reader.tag();
    if (number === field) return reader;
    reader.skip(type);
  }
  return undefined;
}

function clientUrlOf({ id, cluster }: Launch): string {
  return `http://${new URL(`http://${cluster[id] ?? ""}`).hostname}:2379`;
}
