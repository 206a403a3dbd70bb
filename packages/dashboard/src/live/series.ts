import type { NodeId } from "@quorate/core";
import type { LoadSample } from "@quorate/runtime";
import { type GroupHistory, sampleSpanMs } from "./history.ts";

/** The samples of all members, second by second. */
export interface Series {
  /** In seconds since 1970, without gaps. */
  readonly times: number[];
  /** Each member's sample for each of `times`; undefined where it has none. */
  readonly lines: readonly {
    readonly id: NodeId;
    readonly samples: readonly (LoadSample | undefined)[];
  }[];
}

/** The least that a chart covers, in milliseconds. */
const spanMsMin = 60_000;

/** The seconds up to the last whole one: as many as have samples, but one to five minutes. */
export function seriesOf({ update, samples }: GroupHistory): Series {
  const endMs = Math.floor(update.atMs / 1000) * 1000;
  const firstMs = Math.min(...[...samples.values()].map(([first]) => first?.atMs ?? endMs));
  const spanMs = Math.min(sampleSpanMs, Math.max(spanMsMin, endMs - firstMs));
  const times = Array.from({ length: spanMs / 1000 }, (_, at) => (endMs - spanMs) / 1000 + at);
  const lines = [...samples].map(([id, own]) => {
    const byTime = new Map(own.map((sample) => [sample.atMs / 1000, sample]));
    return { id, samples: times.map((time) => byTime.get(time)) };
  });
  return { times, lines };
}
