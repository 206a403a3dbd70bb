// Serves the ticket program of docs/guides/embed.md from three processes, also with typed state in place of bytes.
import { assert, expect, test } from "vitest";
import { until } from "../../packages/node/test/until.ts";
import { fetchFresh } from "../processes/fetch.ts";
import type { Subprocess } from "../processes/group.ts";
import { testProcesses } from "../processes/of-test.ts";
import { blocksOf } from "./blocks.ts";
import { emptyProject, inProject, saveFiles } from "./project.ts";

/** The HTTP server around both programs. A client repeats a request that gets 503. */
const http = `
import { createServer } from "node:http";
import { RaftError } from "quorate";

export function serve(sell: (key: string, buyer: string) => Promise<string>, close: () => Promise<void>) {
  const server = createServer(async ({ method, headers, url = "" }, response) => {
    if (method !== "POST") return response.writeHead(405).end();
    try {
      return response.end(await sell(String(headers["idempotency-key"] ?? ""), url.slice(1)));
    } catch (error) {
      const finalCodes = ["invalid_argument", "idempotency_conflict", "session_expired"];
      const isRefused = !(error instanceof RaftError) || finalCodes.includes(error.code);
      return response.writeHead(isRefused ? 400 : 503).end(String(error));
    }
  });
  server.listen(Number(process.argv[2] ?? 0), "127.0.0.1", () => console.log(server.address()));
  for (const signal of ["SIGTERM", "SIGINT"]) process.once(signal, () => server.close(close));
}
`;

/** The same service with typed state, which takes the key as the guide on typed state says. */
const typedService = `
import { replicated, startReplica } from "quorate";
import { serve } from "./http.ts";

const tickets = replicated({
  initial: () => ({ sold: 0 }),
  commands: { sell: (state, buyer: string) => \`ticket \${++state.sold} for \${buyer}\` },
});
const replica = await startReplica({ discover: "local", dataDir: "data/typed", stateMachine: tickets });

serve((idempotencyKey, buyer) => tickets.on(replica, { idempotencyKey }).sell(buyer), () => replica.close());
`;

/** Lets the test ask a process for a snapshot, and whether it leads three voters. */
const controls = `
process.on("message", async (question) => {
  if (question === "snapshot") return process.send((await replica.snapshot()).index > 0);
  const voters = replica.members.list().members.filter(({ role }) => role === "voter");
  process.send(replica.status().leader === replica.id && voters.length === 3);
});
process.channel.unref();`;

function ask(member: Subprocess, question: "snapshot" | "leads"): Promise<boolean> {
  member.send(question);
  return member.nextMessage<boolean>();
}

/** Buys a ticket as a client should: after a 503 or a broken connection, it tries the next member. */
async function buy(members: readonly Subprocess[], key: string, buyer = "ann"): Promise<string> {
  const request = { method: "POST", headers: { "idempotency-key": key } };
  let answer = "";
  await until(`${key} is answered`, async () => {
    for (const member of members.filter(({ isRunning }) => isRunning)) {
      const port = /port: (\d+)/.exec(member.stdout)?.[1];
      answer = await fetchFresh(`http://127.0.0.1:${port}/${buyer}`, request)
        .then(async (response) => `${response.status} ${await response.text()}`)
        .catch(() => "503");
      if (!answer.startsWith("503")) return true;
    }
    return false;
  });
  return answer;
}

async function leaderOf(members: readonly Subprocess[]): Promise<Subprocess> {
  let leader: Subprocess | undefined;
  await until("a member leads three voters", async () => {
    for (const member of members) if (await ask(member, "leads")) leader = member;
    return leader !== undefined;
  });
  assert(leader !== undefined);
  return leader;
}

/** Returns a function that starts processes of the program that calls `name`. */
function starterOf(name: string): (count: number) => Promise<Subprocess[]> {
  const processes = testProcesses();
  const folder = emptyProject(processes);
  const blocks = blocksOf("docs/guides/embed.md");
  const block = blocks.find(({ code }) => code.includes("proposeOnce("));
  if (block === undefined) throw new Error("no program calls proposeOnce");
  const [beforeCalls] = block.code.split("console.log(");
  const served = `import { serve } from "./http.ts";\n${beforeCalls}serve(sell, () => replica.close());`;
  const code = name === "replicated" ? typedService : served;
  saveFiles(new Map([["http.ts", { code: http }]]), folder);
  saveFiles(new Map([["main.ts", { code: code + controls }]]), folder);
  return async (count) => {
    const members = Array.from({ length: count }, () =>
      processes.node(["main.ts"], { ipc: true, ...inProject(folder) }),
    );
    await Promise.all(members.map((member) => member.printed(/port: \d+ /)));
    return members;
  };
}

test.for(["replicated", "proposeOnce"])(
  "the service with %s sells one ticket for each key",
  async (name) => {
    const start = starterOf(name);
    const founders = await start(3);
    const leader = await leaderOf(founders);
    const others = founders.filter((member) => member !== leader);
    const keys = Array.from({ length: 60 }, (_, at) => `order-${at}`);
    const buyAll = (members: Subprocess[]) => keys.map((key) => buy(members, key));

    const [atLeader, atFollower] = [buyAll([leader, ...others]), buyAll(others)];
    await Promise.race(atLeader);
    await leader.kill();
    const tickets = await Promise.all(atLeader);
    expect(new Set(tickets)).toEqual(new Set(keys.map((_, at) => `200 ticket ${at + 1} for ann`)));
    expect(await Promise.all(atFollower)).toEqual(tickets);

    const restarted = await start(1);
    expect(await Promise.all(buyAll(restarted))).toEqual(tickets);

    const running = [...others, ...restarted];
    for (const member of running) expect(await ask(member, "snapshot")).toBe(true);
    await Promise.all(running.map((member) => member.kill()));
    const restored = await start(3);
    expect(await Promise.all(buyAll(restored))).toEqual(tickets);

    expect(await buy(restored, "order-0", "bob")).toMatch(/^400 .*idempotency_conflict/);
    for (const key of ["", "k".repeat(65)]) {
      expect(await buy(restored, key)).toMatch(/^400 .*1 to 64 bytes/);
    }
    expect(await buy(restored, "new")).toBe("200 ticket 61 for ann");
    for (const member of restored) expect(await member.stop()).toEqual({ status: 0, signal: null });
  },
);
