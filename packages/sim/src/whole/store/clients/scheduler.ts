import { type JobOptions, type JobPlatform, type JobRun, storeOn } from "@quorate/coordinate";
import { RaftError } from "@quorate/core";
import type { Clock } from "@quorate/runtime";
import { byteStringOf } from "@quorate/store";
import { JobChecker } from "../checkers/jobs.ts";
import type { Key } from "../model/state.ts";
import { CheckedStore } from "./checked-store.ts";
import type { Client } from "./client.ts";
import { platformOf } from "./platform.ts";

interface SharedJob {
  readonly name: string;
  readonly periodMs: number;
  readonly options: JobOptions;
  readonly checker: JobChecker;
}

const yearMs = 365 * 86_400_000;

/** Three stores schedule one job, and are replaced now and then. An expression is a period in ms. */
export async function schedule(client: Client): Promise<void> {
  const { draw, context, electionMs } = client;
  const retries = draw.below(3);
  const options: JobOptions = {
    retries,
    retryDelayMs: draw.below(electionMs),
    overlap: draw.pick(["wait", "skip", "allow"] as const),
    catchUp: draw.chance(500),
    lateMsMax: Math.max(1000, 4 * electionMs),
    ttlMs: Math.max(100, draw.pick([3, 8]) * electionMs),
  };
  const name = String(context.world.timeline.now);
  const job = { name, periodMs: electionMs, options, checker: new JobChecker(retries) };
  const places = ["a", "b", "c"].map(async (place) => {
    for (let count = 1; count <= 8 && !client.isLate; count++) {
      await client.rest(electionMs);
      await takePart(client, job, `${place}${count}`);
    }
    // Some worlds let little through before they are healed.
    await takePart(client, job, place);
  });
  await Promise.all(places);
}

/** Shares the fate and the clock of some node's process, but sets the time of day now and then. */
async function takePart(client: Client, job: SharedJob, process: string): Promise<void> {
  client.move();
  const { draw, context, electionMs } = client;
  const { connection, member } = client.store;
  const drawOffset = (): number =>
    draw.pick([0, 0, 0, 2 * job.periodMs, 4 * job.periodMs, yearMs]) * draw.pick([1, -1]);
  let aheadMs = drawOffset();
  const platform = platformOf(connection.clock.beside, draw);
  // The time of day of a simulated process begins anew at each start.
  const setMs = 2 * yearMs + context.reference.now().worldMs - connection.clock.wall();
  const clock: Clock = { ...platform.clock, wall: () => connection.clock.wall() + setMs + aheadMs };
  const jobs: JobPlatform = {
    process,
    slotsOf: (period) => (time) => time - (time % Number(period)) + Number(period),
    print(error) {
      if (!(error instanceof RaftError) || error.code === "malformed") context.world.broken(error);
    },
  };
  const store = storeOn(
    { ...platform, ...context.processesOf(connection.life), clock, jobs },
    new CheckedStore(context, member, connection),
  );
  const cron = String(job.periodMs * draw.pick([1, 1, 1, 1, 1, 2]));
  const work = (run: JobRun): Promise<void> => perform(client, job, { ...run, process, clock });
  const scheduled = store.schedule(cron, job.name, work, job.options);
  const isUp = (): boolean => connection.life.isAlive && !connection.isCut;
  for (let count = draw.between(10, 30); count > 0 && isUp(); count--) {
    await client.rest(electionMs);
    if (draw.chance(100)) aheadMs = drawOffset();
  }
  const progress = { isOver: false };
  (draw.chance(500) ? scheduled.stop() : store.close()).then(
    () => (progress.isOver = true),
    (error: unknown) => context.world.broken(error),
  );
  while (!progress.isOver && isUp()) await client.rest(electionMs);
}

async function perform(
  client: Client,
  { name, checker, periodMs }: SharedJob,
  { slot, attempt, process, clock }: JobRun & { process: string; clock: Clock },
): Promise<void> {
  const { draw, context } = client;
  const stateKey = `_quorate/jobs/${name}/`;
  const removalCount = (matches: (key: Key) => boolean): number =>
    context.reference.steps.filter(
      ({ before, state }) => before.keys.filter(matches).length > state.keys.filter(matches).length,
    ).length;
  const isOwn = ({ key, value, lease }: Key): boolean =>
    lease !== "" &&
    key.startsWith(stateKey) &&
    byteStringOf(value).includes(JSON.stringify(process));
  let hasFailed = false;
  const mayBeRepeated = (): boolean => hasFailed || removalCount(isOwn) > 0;
  checker.started(
    { slot, attempt, mayBeRepeated },
    removalCount(({ key }) => key === stateKey),
  );
  client.count(attempt === 1 ? "job-started" : "job-retried");
  const ms = draw.between(1, draw.pick([1, 2 * periodMs]));
  await new Promise<void>((resolve) => void clock.setTimer(ms, resolve));
  hasFailed = draw.chance(250);
  if (hasFailed) throw new RaftError("aborted", "the work fails");
}
