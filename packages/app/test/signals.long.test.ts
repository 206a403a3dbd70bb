// How the process of an instance ends.
import { cp, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { freePorts } from "@quorate/node";
import { describe, test } from "vitest";
import { newMachine } from "./instances.ts";

const local = { QUORATE_DISCOVER: "local" };
const threads = [
  { where: "its own thread", QUORATE_THREAD: "1" },
  { where: "the application's thread", QUORATE_THREAD: "0" },
];

describe.concurrent.for(threads)(
  "an instance on $where",
  { timeout: 360_000 },
  ({ QUORATE_THREAD }) => {
    const placed = { ...local, QUORATE_THREAD };

    test("gives up its vote at a signal, which then ends the process", async (context) => {
      const { start } = await newMachine(context);
      const leaver = await start(placed, "passive", "job").ready();
      const other = await start(local).ready();
      await other.getsSecondVoter(start(local));
      context
        .expect(await leaver.process.stop("SIGTERM"))
        .toEqual({ status: null, signal: "SIGTERM" });
      context.expect(leaver.process.stdout).toMatch(/^left .*\n(ran\n)*cleaned up\n/m);
      await other.seesVoters(1);
      context.expect(other.origins).toEqual(leaver.origins);
    });

    test("stays usable while a handler drains, and lets a second signal end the process", async (context) => {
      const { start } = await newMachine(context);
      const leaver = await start(placed, "handler").ready();
      const other = await start(placed, "handler").ready();
      await other.getsSecondVoter(start(local));
      leaver.process.signal("SIGTERM");
      await leaver.says(/draining[^]*^left/m);
      await leaver.ask("put a");
      context.expect([await other.ask("keys"), await other.ask("voters")]).toEqual(["a", "1"]);
      context
        .expect(await leaver.process.stop("SIGTERM"))
        .toEqual({ status: null, signal: "SIGTERM" });
      await other.ask("close");
      context.expect(await other.process.exited).toEqual({ status: 0, signal: null });
    });

    test("leaves when its terminal closes, but not at a SIGHUP that it handles", async (context) => {
      const { start } = await newMachine(context);
      const leaver = await start(placed, "reloads", "terminal").ready();
      leaver.process.signal("SIGHUP");
      await leaver.says(/^reloading$/m);
      const other = await start(local).ready();
      await other.getsSecondVoter(start(local));
      context.expect(leaver.process.output).not.toMatch(/^left /m);
      context.expect(await leaver.end()).toEqual({ status: null, signal: "SIGHUP" });
      context.expect(leaver.process.stdout).toMatch(/^left /m);
      await other.seesVoters(1);
      context.expect(other.origins).toEqual(leaver.origins);
    });

    test("gives up its vote before the server of Next.js exits", async (context) => {
      const { start } = await newMachine(context);
      const leaver = await start(placed, "next").ready();
      const other = await start(local).ready();
      await other.getsSecondVoter(start(local));
      context.expect(await leaver.process.stop("SIGTERM")).toEqual({ status: 143, signal: null });
      context.expect(leaver.process.stdout).toMatch(/^left /m);
      await other.seesVoters(1);
    });
  },
);

describe.concurrent("an instance", { timeout: 360_000 }, () => {
  test("takes another copy of the library for no handler", async (context) => {
    const { start, directory } = await newMachine(context);
    await cp(join(import.meta.dirname, "../../../dist"), join(directory, "dist"), {
      recursive: true,
    });
    await writeFile(join(directory, "package.json"), '{"type":"module"}');
    const app = await start(local, "copy").ready();
    context
      .expect(await app.ask("late"))
      .toMatch(/give mayFound to defaultStore before any other call/);
    context.expect(await app.process.stop("SIGINT")).toEqual({ status: null, signal: "SIGINT" });
    context.expect(app.process.output.match(/^(the copy has )?left/gm)).toHaveLength(2);
  });

  test("leaves signals alone if it is told to", async (context) => {
    const { start } = await newMachine(context);
    const app = await start({ ...local, QUORATE_LEAVES_AT_SIGNAL: "0" }).ready();
    context.expect(await app.process.stop("SIGTERM")).toEqual({ status: null, signal: "SIGTERM" });
    context.expect(app.process.output).not.toContain("left");
  });

  test.for([
    { words: [], end: { status: null, signal: "SIGTERM" } },
    { words: ["handler", "job"], end: { status: 1, signal: null } },
  ])(
    "that seeks its group keeps no process $words from ending",
    async ({ words, end }, context) => {
      const { start } = await newMachine(context);
      const [port] = await freePorts(1);
      const app = start({ QUORATE_DISCOVER: `127.0.0.1:${port}`, QUORATE_INSECURE: "1" }, ...words);
      await app.says(/1 of the 3 instances/);
      context.expect(await app.process.stop("SIGTERM")).toEqual(end);
    },
  );

  test("lets a worker end that its primary disconnects", async (context) => {
    const { start } = await newMachine(context);
    const primary = start(local, "cluster", "job");
    await primary.says(/^left [^]*the worker has ended with 0/m);
    context.expect(await primary.process.exited).toEqual({ status: 0, signal: null });
  });
});
