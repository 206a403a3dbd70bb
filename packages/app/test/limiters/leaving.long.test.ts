// A process that ends sends the counts of its rate limits, which it would otherwise send a moment later.
import { describe, test } from "vitest";
import { newMachine } from "../instances.ts";

const local = { QUORATE_DISCOVER: "local" };

describe.concurrent("an instance with a tolerance", { timeout: 360_000 }, () => {
  test.for([
    { how: "signal", thread: "1", shareCount: 0 },
    { how: "signal", thread: "0", shareCount: 0 },
    { how: "exit", thread: "1", shareCount: 1 },
  ])(
    "sends its counts at its $how, with QUORATE_THREAD=$thread",
    async ({ how, thread, shareCount }, context) => {
      const { start } = await newMachine(context);
      const staying = await start(local, "calm").ready();
      const leaving = await start({ ...local, QUORATE_THREAD: thread }, "calm").ready();
      const allowed = await leaving.ask(`limitUntil ${how}`);
      await leaving.process.exited;
      context.expect(await staying.ask("limited")).toBe(`${allowed} calls, ${shareCount} shares`);
    },
  );
});
