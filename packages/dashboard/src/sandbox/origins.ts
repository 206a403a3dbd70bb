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
import { type Packet, reelLengthMax } from "../runs/reel.ts";
import type { Chapter, Ending, Origin, Run } from "../runs/run.ts";
import type { Cut } from "../scene/scene.ts";
import { beatOf, Camera } from "./camera.ts";
import { addedCountMax, failedEnding, StageRun } from "./stage-run.ts";

/** A new group. All its nodes have just started. */
export function groupRun({ size, seed, preVote }: Extract<Origin, { kind: "group" }>): Run {
  const host = { door: "pipelined", machine: "memory", joins: false } as const;
  const hosts = Array.from({ length: size }, () => host);
  const cast: Cast = { hosts, raft: { heartbeatTicks: 3, preVote }, flaw: "none" };
  const camera = cameraFor(size, true);
  const stage = new Stage(cast, camera.audience);
  const random = new SeededRandom(seed);
  for (const node of stage.ids) {
    stage.take({ kind: "start", node, seed: random.below(2 ** 32), appliedIndex: 0 });
    stage.settle(node);
  }
  camera.end();
  return new StageRun({
    title: `A group of ${size}`,
    cast,
    camera,
    chapters: [],
    ending: undefined,
  });
}

/** A scenario of the core level, with its comments as chapters. Throws `ScenarioError` or `RangeError`. */
export function scenarioRun(text: string, title: string): Run {
  const scenario = parseScenario(text);
  const { cast, auto, notes = [], expect } = scenario;
  const camera = cameraFor(cast.hosts.length, auto);
  const positions: number[] = [];
  const onLine = (): void => {
    camera.end();
    positions.push(camera.reel.length);
  };
  const { error } = play(scenario, { ...camera.audience, onLine });
  const ending = endingOf(
    camera,
    error,
    expect === "holds" ? "" : ` The scenario expects ${expect}.`,
  );
  const positionOf = (offset = Infinity): number => positions[offset] ?? camera.reel.length;
  const chapters = notes
    .filter(({ before }) => error === undefined || before < positions.length)
    .map((note, place): Chapter => {
      return {
        from: positionOf(note.before),
        to: positionOf(notes[place + 1]?.before),
        text: note.text,
      };
    });
  return new StageRun({ title, cast, camera, chapters, ending });
}

/** The run that `quorate sim --seed` makes. */
export function seedRun(seed: number, flaw: Flaw): Run {
  const plan = drawPlan(seed);
  let world: World | undefined = undefined;
  const cutsNow = (): readonly Cut[] => (world === undefined ? [] : cutsOf(world));
  const camera = cameraFor(plan.voterCount + plan.spareCount, false, cutsNow);
  world = new World(plan, { ...camera.audience, flaw });
  let error: unknown;
  try {
    liveThrough(world);
  } catch (caught) {
    error = caught;
  }
  const title = flaw === "none" ? `Seed ${seed}` : `Seed ${seed}, with the flaw ${flaw}`;
  const ending = endingOf(camera, error, "");
  return new StageRun({ title, cast: world.stage.cast, camera, chapters: [], ending });
}

class TooLong extends RangeError {}

function endingOf(camera: Camera, error: unknown, doubt: string): Ending {
  if (error instanceof TooLong) throw error;
  if (error !== undefined) return failedEnding(camera, error);
  camera.end();
  return { text: `All invariants hold to the end.${doubt}`, failure: undefined };
}

/** How long a message that never arrives is shown. */
const lostTime = 300;
const givenCountMax = reelLengthMax - addedCountMax - 1;

/**
 * A camera for steps that something else chooses. They have an order but no times, so each gets as long as
 * an eye needs for it. If `hostsWork` at once, their work is part of the shot that caused it.
 */
function cameraFor(count: number, hostsWork: boolean, cutsNow?: () => readonly Cut[]): Camera {
  const camera = new Camera(Array.from({ length: count }, (_, offset): NodeId => offset + 1));
  const { reel } = camera;
  const packets = new WeakMap<Message, Packet>();
  camera.onSent = (message) => packets.set(message, reel.send(message, reel.now + lostTime, true));
  camera.onStep = (step) => {
    if (hostsWork && isWork(step) && camera.shot?.node === step.node) return;
    if (reel.length >= givenCountMax) {
      throw new TooLong(`the run has more than ${givenCountMax} steps: shrink it first`);
    }
    const isFirst = reel.now === 0 && step.kind === "start";
    camera.begin(isFirst ? 0 : reel.now + timeFor(step), beatOf(step));
    const cuts = cutsNow?.() ?? reel.cuts;
    if (JSON.stringify(cuts) !== JSON.stringify(reel.cuts)) reel.cuts = cuts;
    const packet = step.kind === "deliver" ? packets.get(step.message) : undefined;
    if (packet !== undefined) reel.arrive(packet);
  };
  return camera;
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
