import { expect, test, vi } from "vitest";
import { longTest } from "../../../scripts/suite/effort.ts";
import { SecretFiles } from "../../node/test/secret-files.ts";
import { until } from "../../node/test/until.ts";
import { connected, type Served, served } from "./served-store.ts";
import { control } from "./users.ts";

const ann = { name: "ann", password: "secret" };
const accept = "text/event-stream";

function dataOf(text: string): Record<string, unknown>[] {
  return [...text.matchAll(/^data: (.*)$/gm)].map(([, json = ""]) => JSON.parse(json) as never);
}

/** The statuses of the answers to a batch, in the order of `lines`, which are a method, a path and a body. */
async function statusesOf(
  node: Served,
  lines: readonly string[],
  headers = {},
): Promise<unknown[]> {
  const requests = lines.map((line) => {
    const [method, path, body] = line.split(" ");
    return { method, path, body };
  });
  const answers = dataOf(
    (await node.ask("POST /v1/batch", JSON.stringify({ requests }), headers)).text,
  );
  return lines.map((_, at) => answers.find(({ request }) => request === at)?.["status"]);
}

const put = (key: string): string => `POST /v1/transaction {"put":{"key":"${key}","value":"1"}}`;

test("each request of a batch is allowed or refused as if it had come alone", async () => {
  const node = await served();
  await control(node.member);
  const lines = [put("a/1"), put("b"), "GET /v1/kv?key=b", "GET /v1/kv?key=a/1&wrong"];
  const others = [
    "GET /v1/watch",
    "GET /v1/kv/a/1",
    "POST /v1/batch {}",
    "GET /v1/snapshot",
    "PUT /v1/kv",
  ];
  const authorization = `Basic ${btoa("ann:secret")}`;
  expect(await statusesOf(node, [...lines, ...others], { authorization })).toEqual([
    200, 403, 403, 400, 400, 400, 400, 400, 400,
  ]);
  expect((await node.ask("POST /v1/batch", '{"requests":[]}')).status).toBe(401);
  const requests = Array.from({ length: 257 }, () => ({}));
  expect(
    (await node.ask("POST /v1/batch", JSON.stringify({ requests }), { authorization })).status,
  ).toBe(413);
});

test("the requests of a batch count towards the limits", async () => {
  const lines = ["GET /v1/history", "GET /v1/history", "GET /v1/history"];
  const limited = await served({ requestsPerSecondMax: 0.001, requestBurstMax: 3 });
  expect(await statusesOf(limited, lines)).toEqual([200, 200, 429]);
  expect(await statusesOf(await served({ requestCountMax: 1 }, limited), lines)).toEqual([
    200, 429, 429,
  ]);
});

test("a read-only token shares a stream and a batch, and changes nothing with them", async () => {
  const token = "the-token-of-a-reader";
  const tokenFile = await (await SecretFiles.create()).write("tokens", `${token} read-only\n`);
  const node = await served({ tokenFile, watchCountMax: 1 });
  const lines = ["GET /v1/kv", put("a"), "DELETE /v1/kv?key=a"];
  expect(await statusesOf(node, lines, { authorization: `Bearer ${token}` })).toEqual([
    200, 403, 403,
  ]);
  const { raw } = await connected([node.url], { token });
  expect(await Promise.all([raw.watch({ key: "a" }), raw.watch({ key: "b" })])).toHaveLength(2);
});

test("a watch without the right is refused, or ends, while the others of its stream go on", async () => {
  const node = await served();
  await control(node.member);
  const permission = { key: "b", may: "read" } as const;
  await node.member.administer({ kind: "permit", role: "a", permission });
  const store = await connected([node.url], { user: ann });
  const [kept, withdrawn, refused] = [
    store.watch("a/"),
    store.watch({ key: "b" }),
    store.watch("c"),
  ];
  await expect(refused.ready).rejects.toMatchObject({ code: "permission_denied" });
  await withdrawn.ready;
  await node.member.administer({ kind: "forbid", role: "a", range: { key: "b" } });
  await expect(withdrawn.next()).rejects.toMatchObject({ code: "permission_denied" });
  await store.put("a/1", 1);
  expect((await kept.next()).value).toMatchObject({ key: "a/1" });
});

longTest(
  "a list is a stream of pages for a client that accepts one, while there is room",
  async () => {
    const node = await served();
    for (const key of ["a", "b"]) await node.ask(`PUT /v1/kv/${key}`, "x".repeat(2 ** 20));
    const { text } = await node.ask("GET /v1/kv", undefined, { accept });
    expect(dataOf(text)).toMatchObject([{ entries: [{ key: "a" }] }, { entries: [{ key: "b" }] }]);
    expect(text.match(/^event: .*/gm)).toEqual(["event: last"]);
    const full = await served({ connectionsPerClientMax: 8 }, node);
    vi.spyOn(node.member, "as").mockReturnValue(node.member);
    const range = vi.spyOn(node.member, "range");
    const waiting = full.ask("GET /v1/kv?key=c&consistency=local&atLeastRevision=4", undefined, {
      accept,
    });
    const other = full.ask("GET /v1/kv?key=c&consistency=local&atLeastRevision=4", undefined, {
      accept,
    });
    await until("both wait", () => range.mock.calls.length === 1);
    await node.ask("PUT /v1/kv/c", "x");
    const types = (await Promise.all([waiting, other])).map(
      ({ headers }) => headers["content-type"] ?? "",
    );
    expect(types.toSorted()).toEqual(["application/json", accept]);
  },
);

test("a watch of compacted history ends, or begins now if it says orLater", async () => {
  const node = await served();
  for (const value of ["1", "2", "3"]) await node.ask("PUT /v1/kv/a", value);
  await node.member.compact(4);
  const watches = [false, true].map((orLater) => ({ key: "a", fromRevision: 2, orLater }));
  const answer = node.ask("POST /v1/watch", JSON.stringify({ watches }));
  await until("one is left", () => node.member.status().watchCount === 1);
  await node.server.drain(3_600_000);
  const events = dataOf((await answer).text);
  expect(events.findLast(({ watch }) => watch === 0)).toMatchObject({
    code: "compacted",
    compactedRevision: 4,
  });
  expect(events.find(({ watch }) => watch === 1)).toEqual({
    watch: 1,
    revision: 4,
    isCurrent: false,
  });
});
