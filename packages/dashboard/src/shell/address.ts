import { shown } from "@quorate/core";
import type { Flaw, WholeService } from "@quorate/sim";
import { editCountMax, type PlayerLocation } from "../player/player.ts";
import { type Edit, messageActs, nodeActs, type Origin } from "../runs/run.ts";
import { unpacked } from "./packing.ts";

/** The sizes of a simulated group. */
export const groupSizes: readonly number[] = [3, 4, 5, 6, 7];
/** The largest seed, as for `quorate sim`. */
export const seedMax: number = 2 ** 48;
/** The defects that the hosts of a seed can be given, to see a checker at work. */
export const flaws: readonly Flaw[] = ["none", "lying-disk", "forgets-vote", "sends-early"];
/** What whole replicas can run. */
export const services: readonly WholeService[] = ["registers", "store"];

const acts: readonly Edit["act"][] = [...messageActs, ...nodeActs, "client"];

/**
 * What the parameters of an address say about a run; `origin` is given if it is that of a file. Rejects with
 * a `RangeError` that names the parameter which is wrong.
 *
 * An address reproduces its whole run, in the same version of Quorate. These are examples of what follows
 * `#`:
 *
 * - `nodes=5&seed=1&pre-vote=on` is a simulated group. Without `pre-vote`, it follows the Raft paper.
 * - `story=election` is a story, which is a scenario in which a comment begins a chapter.
 * - `seed=17&level=whole&service=store` is the run of a seed, and `seed=7&flaw=lying-disk` one with a
 *   defect.
 * - `…&do=120crash2-300start2&at=350` is a run with the user's changes, at one step.
 */
export async function placeOf(
  parameters: URLSearchParams,
  origin?: Origin,
): Promise<PlayerLocation> {
  return {
    origin: origin ?? (await originOf(parameters)),
    edits: editsOf(parameters.get("do") ?? ""),
    position: integerOf(parameters, "at", 0, 2 ** 32),
  };
}

/** The address of the run that `parameters` name, with these edits and at this position. */
export function addressOf(
  parameters: URLSearchParams,
  edits: readonly Edit[],
  position: number,
): string {
  const next = new URLSearchParams(parameters);
  for (const name of ["do", "at"]) next.delete(name);
  // Chat programs leave punctuation at the end out of a link, so it ends with a number.
  if (edits.length > 0) {
    next.set("do", edits.map(({ at, act, target }) => `${at}${act}${target}`).join("-"));
  }
  next.set("at", String(position));
  return `#${next.toString()}`;
}

async function originOf(parameters: URLSearchParams): Promise<Origin> {
  const [story, scenario] = [parameters.get("story"), parameters.get("scenario")];
  if (story !== null) return { kind: "story", name: story };
  if (scenario !== null) return { kind: "scenario", text: await unpacked(scenario) };
  const size = integerOf(parameters, "nodes", Math.min(...groupSizes), Math.max(...groupSizes));
  const seed = integerOf(parameters, "seed", 0, seedMax);
  if (size !== undefined || seed === undefined) {
    const preVote = choiceOf(parameters, "pre-vote", ["off", "on"]) === "on";
    return { kind: "group", size: size ?? 5, seed: seed ?? 1, preVote };
  }
  if (choiceOf(parameters, "level", ["core", "whole"]) !== "whole") {
    return { kind: "core-seed", seed, flaw: choiceOf(parameters, "flaw", flaws) ?? "none" };
  }
  const service = choiceOf(parameters, "service", services);
  return { kind: "whole-seed", seed, ...(service && { service }) };
}

function editsOf(text: string): readonly Edit[] {
  const words = text === "" ? [] : text.split("-");
  if (words.length > editCountMax) throw new RangeError(`do has more than ${editCountMax} changes`);
  let earliest = 0;
  return words.map((word) => {
    const [, at, name, target] = /^(\d{1,9})([a-z]+)(\d{1,9})$/.exec(word) ?? [];
    const act = acts.find((each) => each === name);
    if (act === undefined || Number(at) < earliest) {
      throw new RangeError(
        `do has ${shown(word)}, which is no change, or out of order: is the link whole?`,
      );
    }
    earliest = Number(at) + 1;
    return { at: Number(at), act, target: Number(target) };
  });
}

function integerOf(
  parameters: URLSearchParams,
  name: string,
  least: number,
  most: number,
): number | undefined {
  const text = parameters.get(name);
  if (text === null) return undefined;
  if (/^\d+$/.test(text) && Number(text) >= least && Number(text) <= most) return Number(text);
  throw new RangeError(`${name} is ${shown(text)}, must be an integer from ${least} to ${most}`);
}

function choiceOf<T extends string>(
  parameters: URLSearchParams,
  name: string,
  choices: readonly T[],
): T | undefined {
  const text = parameters.get(name);
  const choice = choices.find((each) => each === text);
  if (text === null || choice !== undefined) return choice;
  throw new RangeError(`${name} is ${shown(text)}, must be one of ${choices.join(", ")}`);
}
