// Real instances without a backup target, which lose their majority and wait for the command.
import { fileURLToPath } from "node:url";
import { describe, test } from "vitest";
import { type Ended, run } from "../command-process.ts";
import { Instances } from "../instances.ts";

const timeoutMs = 240_000;
const advice = /run \\?"npx --no-install quorate continue\\?"/;

function programAt(name: string): string {
  return fileURLToPath(new URL(name, import.meta.url));
}

describe.concurrent("quorate continue", { timeout: 360_000 }, () => {
  test("in a new application that is not ready continues the log of a server", async (context) => {
    const { expect } = context;
    const group = await Instances.prepare(context);
    const survivor = group.start(1);
    const lost = [group.start(2), group.start(3)];
    const atServer = (...words: string[]): Promise<Ended> =>
      run([...words, "--endpoints", group.url(1)]);
    await group.ready(1, 2, 3);
    await group.status(1, ({ confState }) => confState.voters.length === 3);
    await atServer("put", "key-a", "1", "--timeout-ms", "60000");
    expect((await atServer("get", "key-a", "--timeout-ms", "60000")).stdout).toContain("1");
    await survivor.printed(/arbiter: none, because it has no backup target/, timeoutMs);
    await Promise.all(lost.map((each) => each.kill()));
    const application = group.start(4, [], { program: programAt("instance-program.mjs") });
    await Promise.all([survivor, application].map((each) => each.printed(advice, timeoutMs)));

    const env = group.variables(4);
    expect((await run(["status"], { env })).stdout).toMatch(advice);
    const { exit, stdout, stderr } = await run(["continue"], {
      env,
      input: Buffer.from("continue\n"),
    });
    expect(exit.status, stdout + stderr).toBe(0);
    expect(stdout).toContain(` at ${group.address(1)}, which ends`);
    expect(stdout).toMatch(/do not answer:(\n {2}- node \d.*){2}\n\n/);
    await application.printed(/"count":1\b/, timeoutMs);
  });

  test("lets startReplica resolve in the only instance that has returned", async (context) => {
    const group = await Instances.prepare(context);
    const program = programAt("counter-program.mjs");
    const all = [1, 2, 3].map((place) => group.start(place, [], { program }));
    const counts = await Promise.all(all.map((each) => each.printed(/^count (\d)/m, timeoutMs)));
    await Promise.all(all.map((each) => each.kill()));

    const returned = group.start(counts.indexOf("3") + 1, [], { program });
    const dataDir = await returned.printed(/add --data-dir (\S+) to that command/, timeoutMs);
    const { exit, stdout, stderr } = await run(["continue", "--data-dir", dataDir, "--yes"]);
    context.expect(exit.status, stdout + stderr).toBe(0);
    context.expect(await returned.printed(/^count (\d)/m, timeoutMs)).toBe("4");
  });
});
