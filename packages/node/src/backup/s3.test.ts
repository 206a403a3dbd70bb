import { inspect } from "node:util";
import type { RaftError } from "@quorate/core";
import { backupFilesIn } from "@quorate/forming";
import { afterEach, expect, test, vi } from "vitest";
import { longTest } from "../../../../scripts/suite/effort.ts";
import type { S3Client } from "./s3-library.ts";
import { S3Target } from "./s3.ts";

type Fields = Readonly<Record<string, unknown>>;

afterEach(() => void vi.unstubAllEnvs());

/** A target whose client reaches nothing. `answer` gets each request, along with the client's options. */
function targetOf(answer: (request: Fields) => object): S3Target {
  function S3(options: Fields): object {
    const send = async (request: Fields): Promise<object> => answer({ ...options, ...request });
    return { config: {}, listObjectsV2: send, putObject: send };
  }
  return new S3Target(
    { bucket: "bucket", prefix: "shop/" },
    { S3: S3 as unknown as new () => S3Client },
  );
}

longTest("a bucket in which files have piled up for days is listed in a few requests", async () => {
  const numbers = Array.from({ length: 30_000 }, (_, at) => `${at + 1}`.padStart(12, "0"));
  const keys = [
    ...numbers
      .filter((_, at) => at % 6 === 0)
      .map((number) => `backup-${number}-1-${"a".repeat(32)}-1-4.snap`),
    "by-hand.snap",
    ...numbers.map((number) => `claim-${number}.json`),
    "shop.snap",
  ].map((name) => `shop/${name}`);
  let requestCount = 0;
  const target = targetOf(({ StartAfter = "", ContinuationToken = StartAfter, MaxKeys = 1000 }) => {
    const rest = keys.filter((key) => key > (ContinuationToken as string));
    const page = rest.slice(0, Number(MaxKeys));
    requestCount += 1;
    return {
      Contents: page.map((Key) => ({ Key, Size: 1 })),
      IsTruncated: rest.length > page.length,
      NextContinuationToken: rest.length > page.length ? page.at(-1) : undefined,
    };
  });
  for (const requestCountMax of [30, 8]) {
    requestCount = 0;
    const { claims, backups, seeds } = backupFilesIn(await target.list());
    expect([0, 99, -1].map((at) => claims.at(at)?.number)).toEqual([30_000, 29_901, 1]);
    expect([0, 99, -1].map((at) => backups.at(at)?.number)).toEqual([29_995, 29_401, 1]);
    expect(seeds).toHaveLength(2);
    expect(requestCount).toBeLessThanOrEqual(requestCountMax);
  }
});

const Contents = [{ Key: "shop/a.snap", Size: 1 }];

test.each([
  ["has no body", [{}]],
  ["does not say that it has ended", [{ Contents }]],
  ["is truncated, and has no token", [{ Contents, IsTruncated: true }]],
  ["has no body on its second page", [{ Contents, NextContinuationToken: "a" }, {}]],
  ["has a file without a name", [{ Contents: [{ Size: 1 }], IsTruncated: false }]],
  ["has a file without a size", [{ Contents: [{ Key: "shop/a.snap" }], IsTruncated: false }]],
])("a listing that %s fails, and the next one counts", async (_, pages) => {
  const answers = [...pages, { Contents, IsTruncated: false }, { IsTruncated: false }];
  const target = targetOf(() => answers.shift() ?? expect.unreachable());
  await expect(target.list()).rejects.toThrow(/^storage_failed: .*listing is incomplete/);
  expect(await target.list()).toEqual([{ name: "a.snap", bytes: 1 }]);
  expect(await target.list()).toEqual([]);
});

test("a listing counts although the marker of a folder has no size, as with S3Proxy", async () => {
  const target = targetOf(() => ({
    Contents: [{ Key: "shop/" }, ...Contents],
    IsTruncated: false,
  }));
  expect(await target.list()).toContainEqual({ name: "a.snap", bytes: 1 });
});

test.each([
  ["https://store.example", "", "Use virtual-hosted style", [true, false]],
  ["https://store.example", "", "No access to arn:aws:s3:::virtual-hosts", [true]],
  ["https://store.example", "1", "Use virtual-hosted style", [true, true]],
  ["https://store.example", "0", "", [false]],
  ["https://fly.storage.tigris.dev", "", "", [false]],
])(
  "the style of address at %s, with the variable %j and the refusal %j",
  async (url, chosen, refusal, styles) => {
    vi.stubEnv("AWS_ENDPOINT_URL_S3", url).stubEnv("QUORATE_BACKUP_PATH_STYLE", chosen);
    const tried: unknown[] = [];
    const target = targetOf(({ forcePathStyle }) => {
      tried.push(forcePathStyle);
      throw new Error(refusal);
    });
    await expect(target.list()).rejects.toThrow("storage_failed");
    expect(tried).toEqual(styles);
  },
);

test("an error does not show the password of a proxy", async () => {
  const target = targetOf(() => {
    throw new Error("Failed to establish tunnel via http://user:hidden@proxy.test:3128");
  });
  const printed = await target.list().catch(inspect);
  expect(printed).toContain("via http://proxy.test:3128");
  expect(printed).not.toContain("hidden");
});

const conflict = "ConditionalRequestConflict";

test.each([
  [1, [conflict, conflict, "stored"], true],
  [1, [conflict, "PreconditionFailed"], false],
  [1, [conflict, conflict, conflict, conflict, conflict], "storage_failed"],
  [1, [conflict, "InternalError"], "storage_failed"],
  [2_000_000, [conflict], "storage_failed"],
])("a file of %d bytes that S3 answers with %j ends as %s", async (bytes, answers, expected) => {
  const conditions: unknown[] = [];
  const target = targetOf(({ IfNoneMatch }) => {
    const name = answers[conditions.push(IfNoneMatch) - 1];
    if (name === "stored") return {};
    throw Object.assign(new Error("refused"), { name });
  });
  async function* chunks(): AsyncGenerator<Uint8Array> {
    yield new Uint8Array(bytes);
  }
  const ending = target
    .create("a", chunks(), bytes)
    .catch((error: unknown) => (error as RaftError).code);
  expect(await ending).toBe(expected);
  expect(conditions).toEqual(answers.map(() => "*"));
});
