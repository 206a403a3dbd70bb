import { createSocket, type Socket } from "node:dgram";
import { once } from "node:events";
import { isIPv4, isIPv6 } from "node:net";

/** An IPv4 or IPv6 address, for a record A or AAAA, or the target of a record SRV. */
export type NameRecord = string | { readonly host: string; readonly port: number };

const types = { a: 1, aaaa: 28, srv: 33 } as const;
const codes = { answered: 0, failed: 2, unknown: 3 } as const;
const headerBytes = 12;

/** A DNS server on loopback, over UDP, whose records a test changes. Nothing that it says may be cached. */
export class NameServer {
  /** By name, in lower case and without the last dot. Any other name does not exist. */
  readonly records: Map<string, readonly NameRecord[]> = new Map();
  /** Whether it answers, reports a failure of its own, or says nothing. */
  mood: "answers" | "fails" | "silent" = "answers";
  questionCount = 0;
  readonly #socket: Socket = createSocket("udp4");

  /** Listens at a port that the system picks. It does not keep the process alive. */
  static async start(): Promise<NameServer> {
    const server = new NameServer();
    const socket = server.#socket;
    socket.on("message", (query, { address, port }) => {
      server.questionCount += 1;
      if (server.mood !== "silent") socket.send(server.#answerTo(query), port, address, () => {});
    });
    await once(socket.bind(0, "127.0.0.1").unref(), "listening");
    return server;
  }

  /** For `dns://ADDRESS/NAME:PORT` and `srv://ADDRESS/NAME`. */
  get address(): string {
    return `127.0.0.1:${this.#socket.address().port}`;
  }

  async close(): Promise<void> {
    await once(this.#socket.close(), "close");
  }

  #answerTo(query: Buffer): Buffer {
    const labels: string[] = [];
    let at = headerBytes;
    for (let length; (length = query.readUInt8(at++)) > 0; at += length) {
      labels.push(query.toString("latin1", at, at + length));
    }
    const type = query.readUInt16BE(at);
    const known = this.records.get(labels.join(".").toLowerCase());
    const fails = this.mood === "fails";
    const code = fails ? codes.failed : known === undefined ? codes.unknown : codes.answered;
    const answers = (fails ? [] : (known ?? []))
      .filter((record) => typeOf(record) === type)
      .map(dataOf)
      // The name of the question, the class IN, and no time to live.
      .map((data) =>
        Buffer.concat([words(0xc000 | headerBytes, type, 1, 0, 0, data.length), data]),
      );
    return Buffer.concat([
      words(query.readUInt16BE(0), 0x8580 | code, 1, answers.length, 0, 0),
      query.subarray(headerBytes, at + 4),
      ...answers,
    ]);
  }
}

function typeOf(record: NameRecord): number {
  if (typeof record !== "string") return types.srv;
  return isIPv6(record) ? types.aaaa : types.a;
}

function dataOf(record: NameRecord): Buffer {
  if (typeof record !== "string") {
    const labels = [...record.host.split("."), ""];
    const name = labels.map((label) => Buffer.from([label.length, ...Buffer.from(label)]));
    return Buffer.concat([words(0, 0, record.port), ...name]);
  }
  if (isIPv4(record)) return Buffer.from(record.split(".").map(Number));
  const [head = [], tail = []] = record.split("::").map((part) => part.match(/[^:]+/g) ?? []);
  const zeros = Array.from({ length: 8 - head.length - tail.length }, () => "0");
  return words(...[...head, ...zeros, ...tail].map((group) => Number.parseInt(group, 16)));
}

function words(...values: number[]): Buffer {
  return Buffer.from(values.flatMap((value) => [value >> 8, value & 0xff]));
}
