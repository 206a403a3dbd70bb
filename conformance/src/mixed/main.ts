import { parseArgs } from "node:util";
import { buildPeers, type PeerBuild } from "@quorate/bench/peer-builds";
import { Progress } from "@quorate/scripts/progress";
import { EtcdProcess } from "./etcd-members.ts";
import { type MixedRun, runMixed } from "./mixed-run.ts";

const usage = `Usage: node conformance/src/mixed/main.ts [--seeds N] [--seed S]

Runs groups of nodes of Quorate and of etcd's raft library over a simulated network with faults, and
checks that all agree. Needs Go, and the network for the first build.

  --seeds N  how many groups (100)
  --seed S   the first seed (1); with --seeds 1, everything that happens is shown`;

const etcdRaftBuild: PeerBuild = {
  folder: "../../conformance/peers/mixed-etcd",
  command: ["go", "build", "-p", "1", "-o", "../dist/", "."],
  program: "../../conformance/peers/dist/mixed-etcd",
};

/** Runs the groups, and returns the exit status. */
async function main(): Promise<number> {
  const { values } = parseArgs({
    options: {
      seeds: { type: "string", default: "100" },
      seed: { type: "string", default: "1" },
      help: { type: "boolean", default: false },
    },
  });
  const [first, count] = [Number(values.seed), Number(values.seeds)];
  if (values.help || !Number.isSafeInteger(first) || !Number.isSafeInteger(count) || count < 1) {
    console.log(usage);
    return values.help ? 0 : 2;
  }
  const peer = { name: "etcd's raft library", build: etcdRaftBuild };
  const { built, missing } = await buildPeers([peer], console.log);
  const program = built[0]?.program.command;
  if (program === undefined) {
    console.error(`${peer.name} cannot be built: ${missing[0]?.reason ?? ""}`);
    return 1;
  }
  const etcd = new EtcdProcess(program);
  try {
    return await runAll(etcd, first, count);
  } finally {
    etcd.close();
  }
}

async function runAll(etcd: EtcdProcess, first: number, count: number): Promise<number> {
  const progress = new Progress("groups", count);
  const log = count === 1 ? (line: string) => progress.print(line) : undefined;
  const runs: MixedRun[] = [];
  for (let seed = first; seed < first + count; seed++) {
    try {
      runs.push(await runMixed(seed, etcd, log));
      progress.advance();
    } catch (error) {
      progress.end();
      console.error(error);
      console.error(`Repeat it with: node conformance/src/mixed/main.ts --seeds 1 --seed ${seed}`);
      return 1;
    }
  }
  progress.end();
  const sum = (of: (run: MixedRun) => number): number =>
    runs.reduce((total, run) => total + of(run), 0);
  console.log(
    `${count} groups agree on ${sum((run) => run.appliedCount)} applied entries, ` +
      `${sum((run) => run.changeCount)} configurations and ${sum((run) => run.readCount)} reads`,
  );
  console.log(
    `etcd's nodes took ${sum((run) => run.noticeCount)} commit notices and ` +
      `${sum((run) => run.termRequestCount)} requests that name a term; ` +
      `${sum((run) => run.directAnswerCount)} answers to reads needed no round`,
  );
  return 0;
}

process.exitCode = await main();
