import type { Day } from "./day.ts";
import { drawBadDay } from "./draw-bad.ts";
import { drawOrdinaryDay } from "./draw-ordinary.ts";
import { drawDay } from "./draw.ts";
import { admissionDays, badDays, leadershipDays } from "./named.ts";
import { replayOf } from "./replays.ts";

/** The days that have a name. */
export const namedDays: Readonly<Record<string, Day>> = {
  ...admissionDays,
  ...leadershipDays,
  ...badDays,
};

/**
 * The day of a kind and a seed, such as `bad:7`, of a bare seed, or of a name. `bad:7/3` is the third replay
 * of `bad:7`. Throws a `TypeError` for any other key.
 */
export function dayOf(key: number | string): Day {
  const [, name = "", replay = "0"] = /^([^/]+)(?:\/(\d{1,3}))?$/.exec(String(key)) ?? [];
  const [, kind, seed] = /^(?:(ordinary|bad):)?(\d{1,15})$/.exec(name) ?? [];
  const draw = kind === undefined ? drawDay : kind === "bad" ? drawBadDay : drawOrdinaryDay;
  const named = Object.hasOwn(namedDays, name) ? namedDays[name] : undefined;
  const day = seed === undefined ? named : draw(Number(seed));
  if (day === undefined) throw new TypeError(`${key} is no seed, range or name of a day`);
  return replayOf(day, Number(replay));
}
