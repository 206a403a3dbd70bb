// A target from which nothing can be removed gains 10,000 files a day, and must still be listed in seconds.
// So a listing leaves out the middle of a pile of claims or backups. Only the newest decide anything, and
// pruning begins with the oldest.
import { backupFilesIn } from "@quorate/forming";

/** How many of the newest files of a pile are listed at least. */
const newestCount = 100;
/** How close a search comes to those, in numbers of files. */
const stepMin = 512;

type Kind = "claim" | "backup";

/** Returns the names of at least `count` files that follow `name` in alphabetical order, or of all. */
type NamesAfter = (name: string, count: number) => Promise<readonly string[]>;

/** Returns `names` without the middle of each pile. */
export function withoutMiddles(names: readonly string[]): string[] {
  const middles = (["claim", "backup"] as const).flatMap((kind) =>
    pileIn(names, kind).slice(newestCount, -newestCount),
  );
  const leftOut = new Set(middles.map(({ name }) => name));
  return names.filter((name) => !leftOut.has(name));
}

/** Finds the ends of the piles in a target that is listed page by page. */
export class PileSearch {
  readonly #namesAfter: NamesAfter;
  /** Where the last search has ended. */
  readonly #found = { claim: 0, backup: 0 };

  constructor(namesAfter: NamesAfter) {
    this.#namesAfter = namesAfter;
  }

  /** If `page` ends in the middle of a pile, returns the name after which the listing should go on. */
  async skip(page: readonly string[]): Promise<string | undefined> {
    const kind = page.at(-1)?.startsWith("claim") === true ? "claim" : "backup";
    const [last] = pileIn(page.slice(-1), kind);
    // Some services list in no order.
    if (last === undefined || page.some((name, at) => name < (page[at - 1] ?? ""))) {
      return undefined;
    }
    const nameOf = (number: number): string => `${kind}-${String(number).padStart(12, "0")}`;
    let reached = last.number;
    const advance = async (to: number): Promise<boolean> => {
      const files = pileIn(await this.#namesAfter(nameOf(to), newestCount), kind);
      if ((files[newestCount - 1]?.number ?? 0) >= to) reached = to;
      return reached === to;
    };
    if (this.#found[kind] > reached) await advance(this.#found[kind]);
    let step = stepMin;
    while (await advance(reached + step)) step *= 2;
    while ((step /= 2) >= stepMin) await advance(reached + step);
    this.#found[kind] = reached;
    return reached > last.number ? nameOf(reached) : undefined;
  }
}

/** The newest file comes first. */
function pileIn(names: readonly string[], kind: Kind): readonly { name: string; number: number }[] {
  return backupFilesIn(names.map((name) => ({ name, bytes: 0 })))[`${kind}s`];
}
