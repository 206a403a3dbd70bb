import type { FormingGroup, ShownInstance } from "@quorate/runtime";

/** The members of one zone, voters first. `zone` is empty for those that name none. */
export interface Zone {
  readonly zone: string;
  readonly instances: readonly ShownInstance[];
}

/** By name; those that name no zone come last. */
export function zonesOf({ instances }: FormingGroup): readonly Zone[] {
  const all = [...instances.values()].toSorted((a, b) => Number(b.isVoter) - Number(a.isVoter));
  return [...new Set(all.map(({ zone }) => zone))]
    .toSorted((a, b) => Number(a === "") - Number(b === "") || a.localeCompare(b, "en"))
    .map((zone) => ({ zone, instances: all.filter((instance) => instance.zone === zone) }));
}
