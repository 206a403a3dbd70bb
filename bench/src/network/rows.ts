const bottlenecks = ["link", "disk", "processor"] as const;
const faults = ["slow-disk", "very-slow-disk", "far-leader", "lossy-leader", "cut-link"] as const;
const evenScenes = ["all-sound", "all-far", "all-slow-disks"] as const;
const layouts = ["one-zone", "three-zones", "one-far", "three-regions"] as const;
const kinds = ["overload", "fault", "even", "layout"] as const;
const systems = ["replica", "store", "store-no-thread", "host", "etcd"] as const;
const sizes = ["3-voters", "5-voters"] as const;
const places = ["leader", "follower"] as const;
const factors = ["0.5x", "0.9x", "1.25x", "1.5x", "2x", "3x", "5x"] as const;
/** `new` is this checkout, and `old` another. In the last two, the followers have the other build. */
const builds = ["new", "old", "new-leader", "old-leader"] as const;

/** What is wrong with the leader's machine, or with one of its links. */
export type Fault = (typeof faults)[number];
/** A state in which all members fare alike, so that no handover gains anything. */
export type EvenScene = (typeof evenScenes)[number];
/** How far three voters are from one another. */
export type Layout = (typeof layouts)[number];

type Scene =
  | { readonly kind: "overload"; readonly scene: (typeof bottlenecks)[number] }
  | { readonly kind: "fault"; readonly scene: Fault }
  | { readonly kind: "even"; readonly scene: EvenScene }
  | { readonly kind: "layout"; readonly scene: Layout };

/** Only an overload has a place and a factor. A group without a size has three voters. */
interface Variant {
  readonly place?: (typeof places)[number];
  readonly factor?: (typeof factors)[number];
  readonly size?: (typeof sizes)[number];
}

/** One group in one scene. */
export type Row = Scene &
  Variant & {
    readonly system: (typeof systems)[number];
    readonly build: (typeof builds)[number];
  };

const scenes: readonly Scene[] = [
  ...bottlenecks.map((scene) => ({ kind: "overload", scene }) as const),
  ...faults.map((scene) => ({ kind: "fault", scene }) as const),
  ...evenScenes.map((scene) => ({ kind: "even", scene }) as const),
  ...layouts.map((scene) => ({ kind: "layout", scene }) as const),
];

/** The words by which `--only` chooses rows. A kind stands for all its scenes. */
export const networkWords: readonly (readonly string[])[] = [
  kinds,
  bottlenecks,
  faults,
  evenScenes,
  layouts,
  systems,
  places,
  factors,
  sizes,
  builds,
];

/** The rows that `only` chooses. For a property of which it has no word, they have the usual values. */
export function rowsOf(only: readonly string[], hasOtherBuild: boolean): readonly Row[] {
  const ownBuilds = chosen(only, builds, hasOtherBuild ? ["new", "old"] : ["new"]);
  const other = ownBuilds.find((build) => build !== "new");
  if (other !== undefined && !hasOtherBuild) throw new Error(`--only ${other} needs --against`);
  const named = scenes.filter(({ kind, scene }) => only.includes(kind) || only.includes(scene));
  const rows: Row[] = [];
  for (const scene of named.length > 0 ? named : scenes) {
    for (const system of chosen(only, systems, ["replica", "store", "etcd"])) {
      if (system === "etcd" && /disk|processor/.test(scene.scene)) continue;
      for (const variant of variantsOf(only, scene, system)) {
        for (const build of system === "etcd" ? (["new"] as const) : ownBuilds) {
          rows.push({ system, build, ...scene, ...variant });
        }
      }
    }
  }
  if (rows.length > 0) return rows;
  throw new Error(
    "no row has these words: etcd is measured only on the links, only an overload has a place and a " +
      "factor, and neither an overload nor a layout has a number of voters",
  );
}

/** The words of `row`, as `--only` takes them. */
export function nameOf({ scene, system, place, factor, size, build }: Row): string {
  const words = [scene, system, place, factor, size, build];
  return words.filter((word) => word !== undefined && word !== "new").join(",");
}

/** A scene has no variants if `only` names a property that the scene lacks. */
function variantsOf(
  only: readonly string[],
  { kind, scene }: Scene,
  system: Row["system"],
): readonly Variant[] {
  const names = (words: readonly string[]): boolean => words.some((word) => only.includes(word));
  if (kind !== "overload" && names([...places, ...factors])) return [];
  if (kind === "fault" || kind === "even") return chosen(only, sizes).map((size) => ({ size }));
  if (names(sizes)) return [];
  if (kind === "layout") return [{}];
  return chosen(only, places).flatMap((place) => {
    const isCharted = scene === "link" && system !== "replica" && place === "leader";
    const usual = isCharted ? factors : (["0.5x", "2x", "5x"] as const);
    return chosen(only, factors, usual).map((factor) => ({ place, factor }));
  });
}

function chosen<Word extends string>(
  only: readonly string[],
  all: readonly Word[],
  usual = all,
): readonly Word[] {
  const named = all.filter((word) => only.includes(word));
  return named.length > 0 ? named : usual;
}
