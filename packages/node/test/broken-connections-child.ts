// Makes every call of a target in S3 to each of some servers, which all fail. It prints the calls that did
// not fail as they should, and then "closed" as soon as no connection is open.
//
// Arguments: a file with the servers as JSON, and a file beside the client for S3.
import { readFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { hasCode } from "@quorate/core";
import { loadS3Library } from "../src/backup/s3-library.ts";
import { S3Target } from "../src/backup/s3.ts";
import type { BrokenServer } from "./broken-connections.ts";

const [serversFile = "", clientFile] = process.argv.slice(2);
const library = loadS3Library(clientFile);
const chunk = new Uint8Array(1024 * 1024);

async function* chunksOf(count: number, fails = false): AsyncGenerator<Uint8Array> {
  for (let at = 0; at < count; at++) yield chunk;
  if (fails) throw new Error("the disk has failed");
}

function targetAt({ endpoint, proxies }: BrokenServer): S3Target {
  class S3 extends library.S3 {
    constructor(options: Readonly<Record<string, unknown>>) {
      super({
        ...options,
        endpoint,
        region: "us-east-1",
        credentials: { accessKeyId: "nobody", secretAccessKey: "nothing" },
        maxAttempts: 1,
        // A slow machine needs this long for so many handshakes at once.
        requestHandler: { ...(options["requestHandler"] as object), connectionTimeout: 25_000 },
      });
    }
  }
  return new S3Target({ bucket: "bucket", prefix: "" }, { S3 }, proxies);
}

async function surprisesAt(server: BrokenServer): Promise<string[]> {
  const target = targetAt(server);
  const results = await Promise.allSettled([
    target.list(),
    target.read("a", 0, 900),
    target.remove("a"),
    target.create("small", chunksOf(0), 0),
    target.create("large", chunksOf(3), 3 * chunk.length),
    target.create("aborted", chunksOf(1, true), 3 * chunk.length),
  ]);
  return results.flatMap((result, call) =>
    result.status === "rejected" && hasCode(result.reason, "storage_failed")
      ? []
      : [`call ${call} at ${server.name}`],
  );
}

function hasConnections(): boolean {
  // Otherwise the report would look up the names of addresses.
  Object.assign(process.report, { excludeNetwork: true });
  const { libuv } = process.report.getReport() as { libuv: readonly { type: string }[] };
  return libuv.some(({ type }) => type === "tcp");
}

const calls: Promise<string[]>[] = [];
for (const server of JSON.parse(readFileSync(serversFile, "utf8")) as BrokenServer[]) {
  calls.push(surprisesAt(server));
  await sleep(20);
}
console.log(`surprises: ${JSON.stringify((await Promise.all(calls)).flat())}`);
// The tunnel of an aborted request may be sound. It then stays in the pool for a while.
while (hasConnections()) await sleep(1000);
console.log("closed");
