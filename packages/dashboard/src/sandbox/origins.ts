import { type Message, type NodeId, SeededRandom } from "@quorate/core";
import {
  type Cast,
  drawPlan,
  type Flaw,
  liveThrough,
  parseScenario,
  play,
  Stage,
  type Step,
  World,
} from "@quorate/sim";
import { type Packet, recordingLengthMax } from "../runs/recording.ts";
import type { Chapter, Ending, Origin, Run } from "../runs/run.ts";
import type { Cut } from "../scene/scene.ts";
import { recordedStepOf, StageRecorder } from "./stage-recorder.ts";
import { addedCountMax, failedEnding, StageRun } from "./stage-run.ts";

/** A new group. All its nodes have just started. */
export function groupRun({ size, seed, preVote }: Extract<Origin, { kind: "group" }>): Run {
  const host = { door: "pipelined", machine: "memory", joins: false } as const;
  const hosts = Array.from({ length: size }, () => host);
  const cast: Cast = { hosts, raft: { heartbeatTicks: 3, preVote }, flaw: "none" };
  const recorder = recorderFor(size, true);
  const stage = new Stage(cast, recorder.audience);
  const random = new SeededRandom(seed);
  for (const node of stage.ids) {
    stage.take({ kind: "start", node, seed: random.below(2 ** 32), appliedIndex: 0 });
    stage.settle(node);
  }
  recorder.end();
  return new StageRun({
    title: `A group of ${size}`,
    cast,
    recorder,
    chapters: [],
    ending: undefined,
  });
}

/** A scenario of the core level, with its comments as chapters. Throws `ScenarioError` or `RangeError`. */
export function scenarioRun(text: string, title: string): Run {
  const scenario = parseScenario(text);
  const { cast, auto, notes = [], expect } = scenario;
  const recorder = recorderFor(cast.hosts.length, auto);
  const positions: number[] = [];
  const onLine = (): void => {
    recorder.end();
    positions.push(recorder.recording.length);
  };
  const { error } = play(scenario, { ...recorder.audience, onLine });
  const ending = endingOf(
    recorder,
    error,
    expect === "holds" ? "" : ` The scenario expects ${expect}.`,
  );
  const positionOf = (offset = Infinity): number => positions[offset] ?? recorder.recording.length;
  const chapters = notes
    .filter(({ before }) => error === undefined || before < positions.length)
    .map((note, place): Chapter => {
      return {
        from: positionOf(note.before),
        to: positionOf(notes[place + 1]?.before),
        text: note.text,
      };
    });
  return new StageRun({ title, cast, recorder, chapters, ending });
}

/** The run that `quorate sim --seed` makes. */
export function seedRun(seed: number, flaw: Flaw): Run {
  const plan = drawPlan(seed);
  let world: World | undefined = undefined;
  const cutsNow = (): readonly Cut[] => (world === undefined ? [] : cutsOf(world));
  const recorder = recorderFor(plan.voterCount + plan.spareCount, false, cutsNow);
  world = new World(plan, { ...recorder.audience, flaw });
  let error: unknown;
  try {
    liveThrough(world);
  } catch (caught) {
    error = caught;
  }
  const title = flaw === "none" ? `Seed ${seed}` : `Seed ${seed}, with the flaw ${flaw}`;
  const ending = endingOf(recorder, error, "");
  return new StageRun({ title, cast: world.stage.cast, recorder, chapters: [], ending });
}

class TooLong extends RangeError {}

function endingOf(recorder: StageRecorder, error: unknown, doubt: string): Ending {
  if (error instanceof TooLong) throw error;
  if (error !== undefined) return failedEnding(recorder, error);
  recorder.end();
  return { text: `All invariants hold to the end.${doubt}`, failure: undefined };
}

/** How long a message that never arrives is shown. */
const lostTime = 300;
const givenCountMax = recordingLengthMax - addedCountMax - 1;

/**
 * A recorder for steps that something else chooses. They have an order but no times, so each gets as long as
 * an eye needs for it. If `hostsWork` at once, their work is part of the recorded step that caused it.
 */
function recorderFor(
  count: number,
  hostsWork: boolean,
  cutsNow?: () => readonly Cut[],
): StageRecorder {
  const recorder = new StageRecorder(
    Array.from({ length: count }, (_, offset): NodeId => offset + 1),
  );
  const { recording } = recorder;
  const packets = new WeakMap<Message, Packet>();
  recorder.onSent = (message) =>
    packets.set(message, recording.send(message, recording.now + lostTime, true));
  recorder.onStep = (step) => {
    if (hostsWork && isWork(step) && recorder.openStep?.node === step.node) return;
    if (recording.length >= givenCountMax) {
      throw new TooLong(`the run has more than ${givenCountMax} steps: shrink it first`);
    }
    const isFirst = recording.now === 0 && step.kind === "start";
    recorder.begin(isFirst ? 0 : recording.now + timeFor(step), recordedStepOf(step));
    const cuts = cutsNow?.() ?? recording.cuts;
    if (JSON.stringify(cuts) !== JSON.stringify(recording.cuts)) recording.cuts = cuts;
    const packet = step.kind === "deliver" ? packets.get(step.message) : undefined;
    if (packet !== undefined) recording.arrive(packet);
  };
  return recorder;
}

function isWork({ kind }: Step): boolean {
  return kind === "ready" || kind === "persist" || kind === "apply";
}

function timeFor(step: Step): number {
  if (step.kind === "tick" || isWork(step)) return 20;
  return step.kind === "deliver" ? 90 : 130;
}

function cutsOf({ ids, network }: World): readonly Cut[] {
  if (!network.isPartitioned) return [];
  return ids.flatMap((from) =>
    ids.filter((to) => network.isCut(from, to)).map((to) => ({ from, to })),
  );
}
