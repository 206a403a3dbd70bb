import { expect, test } from "vitest";
import { needs } from "../../../scripts/suite/needs.ts";
import { startCommand } from "./command-process.ts";
import { connected, served } from "../../server/test/served-store.ts";
import { until } from "../../node/test/until.ts";

/** It and its child ignore SIGTERM, and keep the output open for as long as either lives. */
const stubborn = 'trap "" TERM; sleep 100 & echo $QUORATE_FENCE; wait';

function run(url: string, line: string, script?: string) {
  needs("a POSIX shell");
  const argv = [...line.split(" "), ...(script === undefined ? [] : ["--", "sh", "-c", script])];
  const child = startCommand(argv, { env: { QUORATE_ENDPOINTS: url }, input: "open" });
  const lines: string[] = [];
  child.onLine("stdout", (line) => lines.push(line));
  const status = child.exited.then((exit) => exit.status);
  return {
    child,
    lines,
    status,
    printed: (count = 1) => until("output", () => lines.length >= count),
  };
}

test("lock passes on input, signals and the exit status, and keeps others out meanwhile", async () => {
  const { url } = await served();
  const store = await connected([url]);
  const holder = run(url, "lock x", 'trap "exit 42" TERM; read word; sleep 100 & echo $word; wait');
  holder.child.write("hello\n");
  await holder.printed();
  expect(await run(url, "lock x --wait-ms 20", "true").status).toBe(6);
  const waiter = run(url, "lock x", "echo never");
  await until("it waits", async () => (await store.count("_quorate/locks/")) === 2);
  waiter.child.signal("SIGINT");
  expect([await waiter.status, waiter.lines]).toEqual([130, []]);
  holder.child.signal("SIGTERM");
  expect([await holder.status, holder.lines]).toEqual([42, ["hello"]]);
  expect(await run(url, "lead x -- ./no-such-command").status).toBe(127);
  expect(await store.count()).toBe(0);
});

test("lock and lead say who keeps them waiting", async () => {
  const { url } = await served();
  const store = await connected([url]);
  await store.lock("x");
  await run(url, "lead x", "echo leads; sleep 100").printed();
  const refused = run(url, "lock x --wait-ms 0 --timeout-ms 60000", "true");
  expect(await refused.status).toBe(6);
  expect(refused.child.stderr).toMatch(`:${process.pid}" since 2`);
  const waiters = ["lock", "lead"].map((kind) => run(url, `${kind} x --timeout-ms 60000`, "true"));
  for (const { child } of waiters) {
    await until("it says so", () => child.stderr.endsWith("\n"));
    expect(child.stderr).toMatch(
      new RegExp(`^quorate: waiting for the l.* x, which is held by ".*:\\d+" since 2.*Z\n$`),
    );
  }
});

test("lock ends the command and its children when the lock is lost", async () => {
  const { url } = await served();
  const holder = run(url, "lock x --ttl-ms 4000", stubborn);
  await holder.printed();
  await (await connected([url])).delete({ prefix: "_quorate/locks/x/" });
  expect(await holder.status).toBe(7);
});

test("lead ends its command when stopped or killed, and runs it again", async () => {
  const { url } = await served();
  // The command has a tenth of this time between SIGTERM and SIGKILL.
  const line = "lead x --ttl-ms 6000";
  const leader = run(url, line, `trap "echo ended" TERM; (${stubborn}) & wait; wait`);
  await leader.printed();
  leader.child.signal("SIGSTOP");
  await leader.printed(2);
  leader.child.signal("SIGCONT");
  await leader.printed(3);
  expect(Number(leader.lines[2])).toBeGreaterThan(Number(leader.lines[0]));
  leader.child.signal("SIGKILL");
  expect(await leader.status).toBeNull();
});

test("SIGHUP ends a lock or a lead that waits, which leaves its queue, and a watch", async () => {
  const { url } = await served();
  const store = await connected([url]);
  await store.lock("x");
  await store.put("k", 1);
  await run(url, "lead x", "echo leads; sleep 100").printed();
  const all = [run(url, "lock x", "echo never"), run(url, "lead x", "echo never")];
  const watch = run(url, "watch k --from-revision 1");
  await watch.printed();
  await until("they wait", async () => (await store.count("_quorate/l")) === 4);
  for (const { child } of [...all, watch]) child.signal("SIGHUP");
  expect(await Promise.all([...all, watch].map(({ status }) => status))).toEqual([129, 129, 129]);
  expect([await store.count("_quorate/l"), all.flatMap(({ lines }) => lines)]).toEqual([2, []]);
});

test("after a kill, the next leads when the command has ended, and not before", async () => {
  const { url } = await served();
  const store = await connected([url]);
  // No lease runs out, and the command has all the time it needs.
  const line = "lead x --ttl-ms 3600000";
  const script =
    'trap "echo hello" HUP; trap "sleep 1; exit" TERM; echo $$; while :; do sleep 0.1; done';
  const first = run(url, line, script);
  await first.printed();
  const second = run(url, line, `kill -0 ${String(first.lines[0])} || echo alone`);
  await until("it waits", async () => (await store.count("_quorate/leaders/")) === 2);
  // By the time this has been passed on, the process group of the command is known.
  first.child.signal("SIGHUP");
  await first.printed(2);
  first.child.signal("SIGKILL");
  expect([await second.status, second.lines]).toEqual([0, ["alone"]]);
});

test("clients share locks and presence, which are not re-entrant", async () => {
  const { url } = await served();
  const [a, b] = [await connected([url]), await connected([url])];
  const name = "größe/1";
  const add = async (): Promise<void> => {
    await a.put("count", ((await a.get<number>("count"))?.value ?? 0) + 1);
  };
  await Promise.all([a, a, b, a, b].map((store) => store.withLock(name, add)));
  expect((await b.get("count"))?.value).toBe(5);
  const me = await a.join("api", { name });
  await a.withLock(name, async ({ key }) => {
    expect(await a.withLock("inner", () => a.as("text").tryLock(name))).toBeUndefined();
    expect(await b.tryLock(name)).toBeUndefined();
    expect((await b.get(key))?.value).toMatchObject({ holders: 1 });
  });
  expect(await b.members("api")).toEqual([{ id: me.id, value: { name } }]);
  await a.close();
  expect(await b.count("_quorate/")).toBe(0);
});

test("what a holder has started waits its turn for the same lock, with a warning", async () => {
  const { url } = await served();
  const store = await connected([url]);
  const lock = await store.lock("x");
  const env = { QUORATE_ENDPOINTS: url, QUORATE_LOCK: "x" };
  const waiter = startCommand(["lock", "x", "--", "echo", "second"], { env });
  await until("it waits", async () => (await store.count("_quorate/locks/")) === 2);
  await lock.release();
  expect((await waiter.exited).status).toBe(0);
  const { stdout, stderr } = waiter;
  expect([stdout, stderr]).toEqual(["second\n", expect.stringContaining("not re-entrant")]);
});
