import { join } from "node:path";
import { newSecret, startMember } from "@quorate/node";
import { expect, test } from "vitest";
import { longTest } from "../../../scripts/suite/effort.ts";
import { temporaryDirectory } from "../../node/test/processes.ts";
import { SecretFiles } from "../../node/test/secret-files.ts";
import { freeAddresses } from "../../node/test/tcp-nodes.ts";
import { startWitnessed, untilTestEnds } from "../../node/test/witnessed.ts";
import { until } from "../../node/test/until.ts";
import { run, startCommand } from "./command-process.ts";
import { runHere } from "./run-here.ts";

test("the commands for data directories say which is a witness's, and take no state from it", async () => {
  const { directory, placeOf, first, second, witness } = await startWitnessed();
  await first.snapshot();
  await Promise.all([first.close(), second.close(), witness.close()]);
  const [member, { dataDir }, into] = [placeOf(1).dataDir, placeOf(3), join(directory, "new")];
  const printed = async (...words: string[]): Promise<string> => (await runHere(words)).stdout;

  for (const command of ["inspect", "verify"]) {
    expect(await printed("log", command, dataDir)).toMatch(
      /^witness +this node has the log, but no state/m,
    );
    expect(await printed("log", command, member)).not.toMatch(/^witness/m);
  }
  expect(JSON.parse(await printed("log", "verify", "--json", dataDir))).toMatchObject({
    isWitness: true,
  });
  expect(await printed("log", "inspect", member)).toContain("3 (witness): 127.0.0.1");
  expect(await printed("snapshot", "inspect", member)).toContain("3 (witness): 127.0.0.1");
  expect(await printed("snapshot", "inspect", dataDir)).toContain(
    "none, since this node is a witness",
  );
  const report = await printed("recover", "--report", "--data-dir", dataDir);
  expect(report).toContain("a witness: it has no state");
  expect(report).not.toContain("--other");

  for (const words of [
    ["recover", "--data-dir", dataDir, "--into", into, "--yes", "--force"],
    ["snapshot", "restore", dataDir, "--data-dir", into],
  ]) {
    expect(await runHere(words)).toMatchObject({
      exit: { status: 2 },
      stderr: expect.stringMatching(/ is (the directory of )?a witness/) as unknown,
    });
  }
});

longTest(
  "quorate witness joins with a secret, takes larger commands if told to, and ends as a server does",
  async () => {
    const directory = await temporaryDirectory();
    const [one = "", two = ""] = await freeAddresses(2);
    const commandBytesMax = 20 * 1024 * 1024;
    const secret = newSecret();
    const file = await (await SecretFiles.create()).write("secret", secret);
    const member = await untilTestEnds(
      startMember({
        id: 1,
        cluster: { 1: one },
        clusterId: "shop",
        secret,
        dataDir: join(directory, "1"),
        stateMachine: { apply: (entries) => entries.map(() => new Uint8Array(0)), query: () => 0 },
        raft: { commandBytesMax, checkQuorum: false },
        leadsAlone: true,
        callTimeoutMs: 60_000,
      }),
    );
    const words = [
      ...["witness", "--id", "2", "--cluster", `2=${two}`, "--join", "--cluster-id", "shop"],
      ...["--data-dir", join(directory, "2"), "--command-bytes-max", String(commandBytesMax)],
    ];
    const witness = startCommand([...words, "--secret-file", file]);
    await witness.printed(/node 2 runs as a witness/);
    const { members } = await member.members.add({ id: 2, address: two });
    expect(members[1]).toMatchObject({ role: "voter", isWitness: true });
    await member.propose(new Uint8Array(commandBytesMax));
    expect(await witness.stop()).toEqual({ status: 0, signal: null });

    const again = startCommand(words, { env: { QUORATE_SECRET: secret } });
    await until("the witness is back", () => member.status().connected.includes(2));
    await member.members.remove(2);
    expect(await again.exited).toEqual({ status: 5, signal: null });
  },
);

longTest.for([
  [["--cluster", "1=127.0.0.1:7001,2=127.0.0.1:7002"], "required option '--id <id>'"],
  [["--id", "1", "--cluster", "1=127.0.0.1:7001"], "a witness cannot be the only member"],
  [["--id", "1", "--cluster", "1=127.0.0.1:7001", "--listen", "0.0.0.0:7001"], "add --insecure"],
] as const)("quorate witness refuses %j", async ([flags, reason]) => {
  const { exit, stderr } = await run([
    "witness",
    "--data-dir",
    await temporaryDirectory(),
    ...flags,
  ]);
  expect(stderr).toContain(reason);
  expect(exit.status).toBe(2);
});
