import { promises as dns } from "node:dns";
import { setImmediate as nextTurn } from "node:timers/promises";
import { afterEach, expect, test, vi } from "vitest";
import { withStoppedClock } from "../../node/test/stopped-clock.ts";
import { atEnd, cleanUp, client, deadEnd, failure, node } from "./client-fixture.ts";

afterEach(cleanUp);

test("Client waits for a name that is slow to look up, and says why no address answers", async () => {
  const { url } = await node();
  await withStoppedClock(async (advance) => {
    const spy = vi.spyOn(dns, "lookup").mockImplementation(async () => {
      await nextTurn();
      advance(1500);
      return ["127.0.0.1", "127.0.0.2"].map((address) => ({ address, family: 4 })) as never;
    });
    atEnd(() => spy.mockRestore());
    const named = url.replace("127.0.0.1", "localhost");
    const c = client([named, await deadEnd()]);
    expect(await c.put(Buffer.from("a"), Buffer.from("1"))).toMatchObject({ previousIndex: 0 });
    // What counts is how long the node takes.
    expect(await client([named]).status(named, { answerMs: 1000 })).toMatchObject({ id: 1 });
    const port = new URL(await deadEnd()).port;
    const closed = `http://n3.example:${port}`;
    expect((await failure(client([closed]).status(closed))).message).toBe(
      `connect ECONNREFUSED 127.0.0.1:${port}; connect ECONNREFUSED 127.0.0.2:${port}`,
    );
  });
});
