import { type Signal, signal } from "@preact/signals";
import { messageOf } from "@quorate/core";
import { isLiveTab, type LiveTab, liveTabs } from "../live/view.tsx";
import type { servedBy } from "../parts/served.ts";
import type { PlayerLocation } from "../player/player.ts";
import type { Origin } from "../runs/run.ts";
import { placeOf } from "./address.ts";
import { fileBytesMax, opened } from "./files.ts";

/** What the page shows. */
export type Route =
  /** `group` is one of the many on hosts. */
  | { readonly kind: LiveTab; readonly group?: string | undefined }
  | { readonly kind: "stories" | "open" }
  | { readonly kind: "unopened"; readonly error: string | undefined }
  | { readonly kind: "run"; readonly parameters: URLSearchParams; readonly place: PlayerLocation };

/** How long the file of the command may take to arrive, in milliseconds. */
const fileMsMax = 60_000;

/** Turns addresses and files into what the page shows. */
export class Router {
  readonly route: Signal<Route> = signal({ kind: "unopened", error: undefined });
  /** Whether a node serves the page, and not a host of static files. */
  readonly hasGroup: boolean;
  /** What an address without a fragment shows, if there is a group. */
  readonly #home: LiveTab;
  /** The files that were too large for an address, oldest first, by the id that the address has instead. */
  readonly #dropped = new Map<string, { readonly origin: Origin; readonly bytes: number }>();
  /** Counts what was asked for, so that a slow file does not replace what came after it. */
  #turn = 0;

  constructor(server: ReturnType<typeof servedBy>) {
    this.hasGroup = server !== "files";
    this.#home = server === "application" ? "overview" : "live";
  }

  /** Shows what the address names. */
  follow(): void {
    void this.#show(() => this.#routeOf(new URLSearchParams(location.hash.slice(1))));
  }

  /** Shows a file or a text of the visitor's, under a new address. */
  open(file: Blob, name: string): void {
    // Names repeat, and the browser's history outlasts a reload, so the id is random.
    const id = crypto.getRandomValues(new Uint32Array(1)).join();
    const address = new URLSearchParams({ dropped: name, id });
    // Also what cannot be opened leaves the old address, or no link to that would lead back.
    history.pushState(null, "", `#${address.toString()}`);
    void this.#show(async () => {
      const turn = this.#turn;
      const what = await opened(file);
      if (!(what instanceof URLSearchParams)) this.#keep(id, what, file.size);
      const parameters = what instanceof URLSearchParams ? what : address;
      if (turn === this.#turn) history.replaceState(null, "", `#${parameters.toString()}`);
      return this.#routeOf(parameters);
    });
  }

  async #show(find: () => Promise<Route>): Promise<void> {
    const turn = ++this.#turn;
    const route = await find().catch((error: unknown): Route => {
      return { kind: "unopened", error: messageOf(error) };
    });
    if (turn === this.#turn) this.route.value = route;
  }

  /** Keeps a file, and as many of those before it as fit into `fileBytesMax` with it. */
  #keep(id: string, origin: Origin, bytes: number): void {
    this.#dropped.set(id, { origin, bytes });
    let totalBytes = 0;
    for (const [other, file] of [...this.#dropped].toReversed()) {
      totalBytes += file.bytes;
      if (totalBytes > fileBytesMax) this.#dropped.delete(other);
    }
  }

  async #routeOf(parameters: URLSearchParams): Promise<Route> {
    const has = (name: string): boolean => parameters.has(name);
    const kind = ([...liveTabs, "stories", "open"] as const).find(has);
    if (isLiveTab(kind) && !this.hasGroup) {
      throw new RangeError(
        "no node serves this page: for a live group, open the HTTP address of one",
      );
    }
    if (kind === "live") return { kind, group: parameters.get("group") ?? undefined };
    if (kind !== undefined) return { kind };
    if (has("file")) return this.#served(parameters);
    if (has("dropped")) {
      const name = parameters.get("dropped") ?? "";
      const file = this.#dropped.get(parameters.get("id") ?? "");
      if (file === undefined) {
        throw new RangeError(`no address can hold ${name}: drop it here again`);
      }
      return { kind: "run", parameters, place: await placeOf(parameters, file.origin) };
    }
    const namesRun = ["nodes", "story", "scenario", "seed"].some(has);
    if (this.hasGroup && !namesRun) return { kind: this.#home };
    if (!namesRun) parameters.set("nodes", "5");
    return { kind: "run", parameters, place: await placeOf(parameters) };
  }

  /** The file that the command serves which has opened the page. */
  async #served(parameters: URLSearchParams): Promise<Route> {
    const response = await fetch("file", { signal: AbortSignal.timeout(fileMsMax) }).catch(
      () => undefined,
    );
    if (response?.ok !== true) {
      throw new RangeError(
        "the command that served this file has ended: run it again, or drop the file here",
      );
    }
    const what = await opened(await response.blob());
    if (!(what instanceof URLSearchParams)) {
      return { kind: "run", parameters, place: await placeOf(parameters, what) };
    }
    for (const [name, value] of parameters) if (name !== "file") what.set(name, value);
    return this.#routeOf(what);
  }
}
