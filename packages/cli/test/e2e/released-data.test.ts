import { readdirSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { expect, onTestFinished, test, vi } from "vitest";
import { Cluster } from "../cluster.ts";
import { until } from "../../../node/test/until.ts";

const released = fileURLToPath(new URL("../released", import.meta.url));
const releases = readdirSync(released, { withFileTypes: true }).filter((one) => one.isDirectory());

/** Sets the date of a process to before all releases: an idempotency key is forgotten after a day. */
const earlyDate = "const now=Date.now,shift=now()-Date.UTC(2026,0);Date.now=()=>now()-shift";

test.each(releases.map(({ name }) => name))("the data of release %s opens whole", async (name) => {
  vi.stubEnv("NODE_OPTIONS", `--import=data:text/javascript,${encodeURIComponent(earlyDate)}`);
  onTestFinished(() => void vi.unstubAllEnvs());
  const cluster = await Cluster.start(3, [], `${released}/${name}`);
  await cluster.settled();
  const read = async (key: string, node: number): Promise<string | number> => {
    const answer = await fetch(`${cluster.endpoints[node]}/v1/kv/${key}`);
    return answer.status === 200 ? await answer.text() : answer.status;
  };
  for (let key = 0; key < 40; key++) {
    expect(await read(`key-${key}`, key % 3)).toBe(key === 3 ? 404 : `value ${key}`);
  }

  // What was done once is not done again.
  const leader = await cluster.leader();
  const before = (await leader.status())?.last.index ?? 0;
  const again = await fetch(`${leader.url}/v1/kv/once`, {
    method: "PUT",
    body: "first",
    headers: { "idempotency-key": "abc" },
  });
  const { index } = (await again.json()) as { readonly index: number };
  expect(index).toBeLessThan(before);

  await until("the group knows where it began, and all is well", async () => {
    const status = await leader.status();
    return status?.origin?.founders.join() === "1,2,3" && status.findings.length === 0;
  });
});
