import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { readdir, symlink, utimes, writeFile } from "node:fs/promises";
import { createServer, request as send } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { assert } from "@quorate/core";
import type { BackupTarget } from "@quorate/forming";
import { afterEach, expect, onTestFinished, test, vi } from "vitest";
import { clientVersion, installedClient, startMinio } from "../../../scripts/processes/minio.ts";
import { testProcesses } from "../../../scripts/processes/of-test.ts";
import { longTest } from "../../../scripts/suite/effort.ts";
import { needs } from "../../../scripts/suite/needs.ts";
import { MemoryTarget } from "../../forming/test/memory-target.ts";
import { simulatedTarget } from "../../sim/test/running-ports.ts";
import { loadS3Library } from "../src/backup/s3-library.ts";
import { backupTargetOf } from "../src/backup/target-of.ts";

afterEach(() => void vi.unstubAllEnvs());

function targetOf(backup: string, programPath?: string): BackupTarget {
  const target = backupTargetOf(backup, programPath);
  assert(target !== undefined, "a text names a target");
  return target;
}

async function* chunksOf(content: Uint8Array, failsAt = Infinity): AsyncGenerator<Uint8Array> {
  for (let offset = 0; offset < content.length; offset += 100_000) {
    if (offset >= failsAt) throw new Error("the disk has failed");
    yield content.subarray(offset, offset + 100_000);
  }
}

/** What every target must do, with small files and with those that are streamed. */
async function checkContract(target: BackupTarget): Promise<void> {
  for (const bytes of [300_000, 5_000_000]) {
    const [name, contents] = [`${bytes}.snap`, [0, 1, 2, 3].map(() => randomBytes(bytes))];
    const failing = target.create(name, chunksOf(randomBytes(bytes), bytes / 2), bytes);
    await expect(failing).rejects.toThrow("the disk has failed");
    expect(await target.list()).toEqual([]);
    // Only claims, which are small, are ever created by several instances at once.
    const rivals = contents.slice(0, bytes < 1e6 ? 4 : 1);
    const wins = await Promise.all(
      rivals.map((content) => target.create(name, chunksOf(content), bytes)),
    );
    expect(wins.filter(Boolean)).toEqual([true]);
    expect(await target.create(name, chunksOf(randomBytes(10)), 10)).toBe(false);
    expect(await target.list()).toEqual([{ name, bytes }]);
    const end = Buffer.from(await target.read(name, bytes - 1000, 1000));
    expect(end).toEqual(contents[wins.indexOf(true)]?.subarray(-1000));
    await expect(target.read(name, bytes, 1)).rejects.toThrow("storage_failed");
    await target.remove(name);
    await target.remove(name);
    await expect(target.read(name, 0, 1)).rejects.toThrow("storage_failed");
  }
}

const standIns = [
  ["a target in memory", (): BackupTarget => new MemoryTarget()],
  ["a simulated target", simulatedTarget],
] as const;

test.for(standIns)("%s keeps the contract, and the lengths that S3 demands", async ([, open]) => {
  await checkContract(open());
  await expect(open().create("a.snap", chunksOf(randomBytes(1)), 2)).rejects.toThrow("length");
});

test.for([...standIns, ["a directory", () => targetOf(testProcesses().directory())] as const])(
  "%s takes only flat, short names, and lists only the kinds of files that a group reads",
  async ([, open]) => {
    const target = open();
    const create = (name: string) => target.create(name, chunksOf(randomBytes(1)), 1);
    for (const name of ["a/b.snap", `${"a".repeat(250)}.snap`]) {
      await expect(create(name)).rejects.toThrow(/plain name|storage_failed/);
    }
    const listed = ["a.json", "a.snap", "a.snap.abandoned"];
    for (const name of [...listed, "probe-1"]) expect(await create(name)).toBe(true);
    expect((await target.list()).map(({ name }) => name).toSorted()).toEqual(listed);
  },
);

test("a directory is a target, in which nothing is left of a failed backup", async () => {
  const directory = testProcesses().directory();
  await checkContract(targetOf(directory));
  expect(await readdir(directory)).toEqual([".gitignore"]);
});

test("the temporary file of a process that has died is removed once it is old", async () => {
  const directory = testProcesses().directory();
  const nameOf = (start: string): string => `.${start}.snap.0123456789abcdef.tmp`;
  const [old, young, foreign] = [nameOf("backup-1"), nameOf("backup-2"), nameOf("other")];
  for (const name of [old, young, foreign]) await writeFile(join(directory, name), "half");
  // The clock of the file server is years behind.
  for (const name of [old, foreign]) await utimes(join(directory, name), 1, 1);
  await utimes(join(directory, young), 1000, 1000);
  expect(await targetOf(directory).list()).toEqual([]);
  expect((await readdir(directory)).toSorted()).toEqual([young, foreign]);
});

test("a directory lists what was put aside, and only the ends of a pile of claims", async () => {
  const directory = testProcesses().directory();
  const claims = Array.from({ length: 210 }, (_, at) => `claim-${`${at}`.padStart(12, "0")}.json`);
  const aside = `${"a".repeat(32)}-7.snap.abandoned`;
  await Promise.all([aside, ...claims].map((name) => writeFile(join(directory, name), "")));
  const names = (await targetOf(directory).list()).map(({ name }) => name);
  expect(names.toSorted()).toEqual([aside, ...claims.toSpliced(100, 10)]);
});

test("a directory that is missing, or is a file, is not taken for an empty one", async () => {
  const path = join(testProcesses().directory(), "backups");
  await expect(targetOf(path).list()).rejects.toThrow(/backups.*Create the directory, or mount/);
  await writeFile(path, "");
  await expect(targetOf(path).list()).rejects.toThrow("Name a directory");
});

test("a directory with a link to a missing backup is not taken for an empty one", async () => {
  needs("POSIX files");
  const directory = testProcesses().directory();
  await symlink(join(directory, "unmounted", "shop.snap"), join(directory, "shop.snap"));
  const target = targetOf(directory);
  expect(await target.list()).toMatchObject([{ name: "shop.snap" }]);
  await expect(target.read("shop.snap", 0, 1)).rejects.toThrow("mount its volume");
});

test.each([
  ["", 'got ""'],
  [3, "got 3"],
  [{ list() {} }, "an object with list, read, create and remove"],
  ["gs://bucket/prefix", "gs: is not supported"],
  ["s3://", "like s3://bucket/prefix"],
  ["s3:/bucket", "like s3://bucket/prefix"],
  ["s3://key:hidden@bucket", /got one with credentials or a query, which belong in variables$/],
  ["s3://bucket?key=hidden", /got one with credentials or a query, which belong in variables$/],
  ["s3://bucket/prefix", `run "npm install --save-exact @aws-sdk/client-s3@${clientVersion}"`],
])("the option %j is refused", (backup, words) => {
  expect(() => backupTargetOf(backup)).toThrow(words);
});

/** Returns an endpoint before MinIO's that, as Amazon does under Object Lock, demands a checksum. */
async function demandingChecksums(endpoint = ""): Promise<string> {
  const refusal = "<Error><Code>InvalidRequest</Code><Message>Send Content-MD5</Message></Error>";
  const server = createServer((request, response) => {
    const { method, headers, url: path } = request;
    if (method === "PUT" && !JSON.stringify(headers).includes("x-amz-checksum-")) {
      request.resume().on("end", () => response.writeHead(400).end(refusal));
      return;
    }
    const onward = send(endpoint, { method, headers, path, agent: false }, (answer) =>
      answer.pipe(response.writeHead(answer.statusCode ?? 500, answer.headers)),
    );
    request.on("error", () => onward.destroy()).pipe(onward.on("error", () => response.destroy()));
  });
  onTestFinished(() => server.close().closeAllConnections());
  await once(server.listen(0, "127.0.0.1"), "listening");
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

/** Starts MinIO, and makes it the only service that a client of this process knows. */
async function minio() {
  const processes = testProcesses();
  const [{ bucket, variables }, client] = await Promise.all([
    startMinio(processes),
    installedClient(),
  ]);
  for (const name of Object.keys(process.env)) {
    if (name.startsWith("AWS_")) vi.stubEnv(name, undefined);
  }
  for (const [name, value] of Object.entries(variables)) vi.stubEnv(name, value);
  const open = (path: string): BackupTarget =>
    targetOf(`s3://${path}`, join(client, "package.json"));
  return { processes, bucket, variables, client, open };
}

longTest(
  "a bucket with Object Lock is a target, also after its keys were renewed in a file",
  async () => {
    const { variables, client, open } = await minio();
    const { S3 } = loadS3Library(join(client, "package.json"));
    const admin = new S3({ region: "us-east-1", forcePathStyle: true }) as unknown as Record<
      "createBucket" | "putObjectLockConfiguration",
      (request: object) => Promise<unknown>
    >;
    const [Bucket, Rule] = ["locked", { DefaultRetention: { Mode: "COMPLIANCE", Days: 1 } }];
    await admin.createBucket({ Bucket, ObjectLockEnabledForBucket: true });
    await admin.putObjectLockConfiguration({
      Bucket,
      ObjectLockConfiguration: { ObjectLockEnabled: "Enabled", Rule },
    });
    const {
      AWS_ACCESS_KEY_ID: id,
      AWS_SECRET_ACCESS_KEY: key,
      AWS_SHARED_CREDENTIALS_FILE: file = "",
    } = variables;
    const store = (secret = ""): Promise<void> =>
      writeFile(file, `[default]\naws_access_key_id=${id}\naws_secret_access_key=${secret}\n`);
    await store("outdated");
    for (const name of ["AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY"]) vi.stubEnv(name, undefined);
    vi.stubEnv("AWS_ENDPOINT_URL_S3", await demandingChecksums(variables["AWS_ENDPOINT_URL_S3"]));
    const target = open("locked/shop");
    await expect(target.list()).rejects.toThrow("Give this process valid credentials");
    await store(key);
    for (const bytes of [10, 5_000_000]) {
      const content = randomBytes(bytes);
      expect(await target.create("a.snap", chunksOf(content), bytes)).toBe(true);
      expect(await target.list()).toEqual([{ name: "a.snap", bytes }]);
      expect(content.equals(await target.read("a.snap", 0, bytes))).toBe(true);
      await target.remove("a.snap");
    }
  },
);

longTest("a prefix in a bucket is a target, and its errors name their remedies", async () => {
  const { processes, bucket, open } = await minio();
  for (const beside of ["shop-2", "shop/below"]) {
    await open(`${bucket}/${beside}`).create("other.snap", chunksOf(randomBytes(1)), 1);
  }
  await checkContract(open(`${bucket}/shop/`));
  await expect(open("missing/shop").list()).rejects.toThrow(
    /s3:\/\/missing\/shop\/: .*Create the bucket/,
  );
  const target = open(bucket);
  await target.list();
  vi.stubEnv("AWS_SECRET_ACCESS_KEY", "mistyped");
  await expect(open(bucket).list()).rejects.toThrow("Give this process valid credentials");
  async function* endingServer(): AsyncGenerator<Uint8Array> {
    yield* chunksOf(randomBytes(5_000_000));
    await Promise.all(processes.all.map((server) => server.kill()));
    yield* chunksOf(randomBytes(5_000_000));
  }
  await expect(target.create("cut.snap", endingServer(), 10_000_000)).rejects.toThrow(
    /EPIPE|ECONNRESET|hang up/,
  );
  await expect(target.list()).rejects.toThrow("ECONNREFUSED");
});
