import { at } from "@quorate/scripts/at";
import type { Figure } from "../figure.ts";
import { processorSecondsOf } from "../processor-time.ts";
import { inSteps } from "../progress.ts";
import { pairedFigure, rotated } from "../releases/pairs.ts";
import type { TaskProcess } from "../task-process.ts";

/** The writes that have succeeded in one turn. */
export interface Turn {
  readonly count: number;
  readonly seconds: number;
  /** Of all processes of the system. */
  readonly processorSeconds: number;
}

/** A system under one load. */
export interface Contender {
  readonly name: string;
  /** How many times its rate the product must reach. */
  readonly ratioMin?: number;
  /** Whether each turn has new processes, so that there is nothing to warm up. */
  readonly startsAnew?: boolean;
  turn(ms: number): Promise<Turn>;
}

/** How long a row is measured. */
export interface Pace {
  readonly rounds: number;
  readonly turnMs: number;
  readonly warmUpMs: number;
}

/** The pace of a quick run or a full one. `seconds` replaces the length of a turn. */
export function paceOf(isQuick: boolean, seconds: number | undefined): Pace {
  const turnMs = 1000 * (seconds ?? (isQuick ? 0.5 : 1.5));
  return isQuick ? { rounds: 2, turnMs, warmUpMs: turnMs } : { rounds: 5, turnMs, warmUpMs: 4000 };
}

/** The processor time so far of all of `processes`. */
export function processorSecondsIn(processes: readonly { readonly pid: number }[]): number {
  return processes.reduce((sum, { pid }) => sum + processorSecondsOf(pid), 0);
}

/** Returns a turn in which `clients` callers in `writer` write. The processor time includes `others`. */
export function turnOf(
  writer: Pick<TaskProcess<"write">, "ask" | "pid">,
  others: readonly { readonly pid: number }[],
  clients: number,
): Contender["turn"] {
  return async (ms) => {
    const before = processorSecondsIn([writer, ...others]);
    const answer = await writer.ask("write", clients, ms);
    const processorSeconds = processorSecondsIn([writer, ...others]) - before;
    return { count: at(answer, 0), seconds: at(answer, 1), processorSeconds };
  };
}

/** Compares the first of `contenders` with the others, in their rates and in their processor time for a write. */
export async function compareInTurns(
  name: string,
  contenders: readonly Contender[],
  { rounds, turnMs, warmUpMs }: Pace,
  [from, to]: readonly [number, number] = [0, 1],
): Promise<Figure[]> {
  for (const each of contenders) if (each.startsAnew !== true) await each.turn(warmUpMs);
  const all = contenders.map((contender) => ({ contender, turns: new Array<Turn>() }));
  const numbers = Array.from({ length: rounds }, (_, round) => round);
  for (const round of inSteps(numbers, from, to)) {
    for (const { contender, turns } of rotated(all, round)) {
      turns.push(await contender.turn(turnMs));
    }
  }
  const figureOf = (
    what: Parameters<typeof pairedFigure>[0],
    valueOf: (turn: Turn) => number,
  ): Figure => {
    const results = all.map(({ contender, turns }) => ({
      name: contender.name,
      samples: turns.map(valueOf),
    }));
    return pairedFigure(what, at(results, 0), results.slice(1));
  };
  const rate = figureOf(
    { name: `${name}: rate`, unit: "/s", better: "more" },
    (turn) => turn.count / turn.seconds,
  );
  const cost = figureOf(
    { name: `${name}: processor for each`, unit: "µs", better: "less" },
    (turn) => (1e6 * turn.processorSeconds) / turn.count,
  );
  const peers = (rate.peers ?? []).map((peer, place) => {
    const { ratioMin } = at(contenders, place + 1);
    return { ...peer, ...(ratioMin !== undefined && { ratioMin }) };
  });
  return [
    { ...rate, group: "throughput", peers },
    { ...cost, group: "costs" },
  ];
}
