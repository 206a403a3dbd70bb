// One of the two threads of a process hangs, dies or fills its heap, and the other goes on.
import { freePorts } from "@quorate/node";
import { describe, test } from "vitest";
import { allReady, newMachine } from "./instances.ts";

const local = { QUORATE_DISCOVER: "local" };
const smallHeap = { NODE_OPTIONS: "--max-old-space-size=64" };
const agent = new URL("thread-faults.mjs", import.meta.url).href;
const withFaults = { NODE_OPTIONS: `${smallHeap.NODE_OPTIONS} --import ${agent}` };

async function soleMember(): Promise<Record<string, string>> {
  const [port] = await freePorts(1);
  return { QUORATE_CLUSTER: `127.0.0.1:${port}`, QUORATE_DATA_DIR: "data" };
}

describe.concurrent("an application", { timeout: 360_000 }, () => {
  test("that hangs loses its lock and its lead, while its member leads on", async (context) => {
    const { start } = await newMachine(context);
    // The lease outlasts the longest election timeout, which is eight seconds.
    const hung = await start({ TTL_MS: "12000" }, "calm").ready();
    const [killed, other] = [start({}, "calm"), start({}, "calm")];
    await allReady([killed, other]);
    await other.seesVoters(3);
    await hung.takeOver();
    await hung.ask("lock a");
    await hung.ask("lead b");
    await hung.says(/^leads$/m);
    await other.ask("lead b");
    const before = [await hung.ask("status id"), await hung.ask("status term")];

    await hung.ask("hang");
    await other.ask("lock a");
    await other.says(/^leads$/m);
    await killed.process.kill();
    await other.ask("put written");
    context
      .expect([await other.ask("status leader"), await other.ask("status term")])
      .toEqual(before);
  });

  test.for([
    { how: "throw", isFixed: false, warning: /because the thread has a bug: restart the process$/ },
    {
      how: "exit",
      isFixed: true,
      warning: /because it exited with status 9: restart the process$/,
    },
    { how: "hoard", isFixed: true, warning: /out of memory: keep less .* --max-old-space-size/ },
  ])(
    "outlives a thread that is made to $how, and hears of it",
    async ({ how, isFixed, warning }, context) => {
      const { expect } = context;
      const { start } = await newMachine(context);
      const variables = { ...(isFixed ? await soleMember() : local), ...withFaults };
      const app = await start(variables, "warnings", "stays").ready();
      await app.ask("put kept");
      await app.ask("lock a");
      await app.ask("lead b");
      await app.says(/^leads$/m);

      await app.ask(`break ${how}`);
      expect(await app.says(/^failed (\w+)\n/m)).toBe("stopped");
      await Promise.all([app.says(/^lost /m), app.says(/^leads no more$/m)]);
      expect(await app.ask("status state")).toBe("failed");
      expect(await app.ask("attempt refused")).toBe("closed");
      await app.ask("close");
      expect(await app.ask("reopen kept")).toBe("value");
      const { stdout, stderr } = app.process;
      // A thread is silent while it fills its heap. On a busy machine, that lasts long enough for a warning.
      const lines =
        how === "hoard" ? stdout.replace(/^warned .* has not responded .*/m, "") : stdout;
      const warnings = lines.match(/^warned (?!log_lost).*/gm);
      expect(warnings).toEqual([expect.stringMatching(warning)]);
      expect(stdout.match(/^failed /gm)).toHaveLength(1);
      expect(stderr).toBe("");
    },
  );

  test("is refused writes before the heap of the store is full, but not for its own", async (context) => {
    const { start } = await newMachine(context);
    const app = await start({ ...(await soleMember()), ...smallHeap }, "stays").ready();
    // After this, the application's heap could not fit the 19 MiB that the store may keep.
    await app.ask("hoard 36");
    context.expect(await app.ask("attempt first")).toBe("first");
    context.expect(await app.ask("fill")).toMatch(/^busy .*there is no memory for this command/);
    context.expect(await app.ask("status state")).toBe("running");
    await app.ask("clear");
    await app.answers("attempt last", "last");
  });
});
