// A process that ends sends the counts of its rate limits, which it would otherwise send a moment later.
import { freePorts } from "@quorate/node";
import { describe, test } from "vitest";
import { newMachine } from "../instances.ts";

const local = { QUORATE_DISCOVER: "local" };

describe.concurrent("a process with a tolerance", { timeout: 360_000 }, () => {
  test.for([
    { how: "signal", thread: "1" },
    { how: "signal", thread: "0" },
    { how: "exit", thread: "1" },
  ])(
    "sends its counts and returns its share at its $how, with QUORATE_THREAD=$thread",
    async ({ how, thread }, context) => {
      const { start } = await newMachine(context);
      const staying = await start(local, "calm").ready();
      const leaving = await start({ ...local, QUORATE_THREAD: thread }, "calm").ready();
      const allowed = await leaving.ask(`limitUntil ${how}`);
      await leaving.process.exited;
      context.expect(await staying.ask("limited")).toBe(`${allowed} calls, 0 shares`);
    },
  );

  test("that is a client does so when it runs out of work, and returns its share", async (context) => {
    const { start } = await newMachine(context);
    const address = `127.0.0.1:${(await freePorts(1)).join()}`;
    const member = await start({ ...local, QUORATE_HTTP: address }).ready();
    const client = await start({ QUORATE_ENDPOINTS: `http://${address}` }, "stays").ready();
    const allowed = await client.ask("limitUntil idle");
    await client.process.exited;
    context.expect(await member.ask("limited")).toBe(`${allowed} calls, 0 shares`);
  });
});
