const bottlenecks = ["link", "disk", "processor"] as const;
const systems = ["replica", "store", "etcd"] as const;
const places = ["leader", "follower"] as const;
const factors = ["0.5x", "0.9x", "1.25x", "1.5x", "2x", "3x", "5x"] as const;
/** `new` is this checkout, and `old` another. In the last two, the followers have the other build. */
const builds = ["new", "old", "new-leader", "old-leader"] as const;

/** One group under one load. */
export interface Row {
  readonly bottleneck: (typeof bottlenecks)[number];
  readonly system: (typeof systems)[number];
  readonly place: (typeof places)[number];
  readonly factor: (typeof factors)[number];
  readonly build: (typeof builds)[number];
}

/** The words by which `--only` chooses rows, in a list for each property of a row. */
export const networkWords: readonly (readonly string[])[] = [
  bottlenecks,
  systems,
  places,
  factors,
  builds,
];

/** The rows that `only` chooses. For a property of which it has no word, they have the usual values. */
export function rowsOf(only: readonly string[], hasOtherBuild: boolean): readonly Row[] {
  function chosen<Word extends string>(all: readonly Word[], usual = all): readonly Word[] {
    const named = all.filter((word) => only.includes(word));
    return named.length > 0 ? named : usual;
  }
  const ownBuilds = chosen(builds, hasOtherBuild ? ["new", "old"] : ["new"]);
  const other = ownBuilds.find((build) => build !== "new");
  if (other !== undefined && !hasOtherBuild) throw new Error(`--only ${other} needs --against`);
  const rows: Row[] = [];
  for (const bottleneck of chosen(bottlenecks)) {
    for (const system of chosen(systems)) {
      if (system === "etcd" && bottleneck !== "link") continue;
      for (const place of chosen(places)) {
        const isCharted = bottleneck === "link" && system !== "replica" && place === "leader";
        for (const factor of chosen(factors, isCharted ? factors : ["0.5x", "2x", "5x"])) {
          for (const build of system === "etcd" ? (["new"] as const) : ownBuilds) {
            rows.push({ bottleneck, system, place, factor, build });
          }
        }
      }
    }
  }
  if (rows.length === 0) throw new Error("etcd is measured only on the link");
  return rows;
}

/** The words of `row`, as `--only` takes them. */
export function nameOf({ bottleneck, system, place, factor, build }: Row): string {
  return [bottleneck, system, place, factor, ...(build === "new" ? [] : [build])].join(",");
}
