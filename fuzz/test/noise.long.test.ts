import { once } from "node:events";
import { mkdtemp, rm } from "node:fs/promises";
import { type AddressInfo, createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { Attack } from "../src/attacker.ts";
import { newDraw, noise } from "../src/mutation.ts";
import { ServeProcess } from "../src/serve-process.ts";

async function startNode(): Promise<ServeProcess> {
  const directory = await mkdtemp(join(tmpdir(), "quorate-fuzz-"));
  onTestFinished(() => rm(directory, { recursive: true, force: true }));
  const node = await ServeProcess.start(directory);
  onTestFinished(() => node.stop());
  return node;
}

test("a node under attack dials nobody, whatever address it is given", async () => {
  const node = await startNode();
  let connectionCount = 0;
  const listener = createServer((socket) => {
    connectionCount += 1;
    socket.destroy();
  }).listen(0, "127.0.0.1");
  onTestFinished(() => void listener.close());
  await once(listener, "listening");
  const address = `127.0.0.1:${(listener.address() as AddressInfo).port}`;
  await node.client.changeMembers({ kind: "add", id: 2, address, as: "learner" });
  await node.checkServes();
  expect(connectionCount).toBe(0);
});

// A sample of `live.long.test.ts`, which also sends hostile frames and requests, with and without TLS.
test("a node hangs up on noise at both of its ports, and serves on", async () => {
  const node = await startNode();
  const draw = newDraw(1);
  for (const port of [node.ports.peers, node.ports.http]) {
    for (let count = 0; count < 10; count++) {
      const attack = await Attack.open({ port });
      await attack.send(noise(draw, 64 + draw(2048)));
      while (!attack.isOver) await attack.until(() => false);
    }
  }
  await expect(node.checkServes()).resolves.toBeUndefined();
});
