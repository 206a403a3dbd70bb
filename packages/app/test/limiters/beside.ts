import type { Store } from "@quorate/coordinate";
import { expect, onTestFinished, vi } from "vitest";
import { fetchFresh } from "../../../../scripts/processes/fetch.ts";
import { shared } from "../../src/shared.ts";
import { type TestGroup, testGroup } from "../../src/testing.ts";

/** Starts an application and returns its URL. Without a store, its limiter keeps the counts in memory. */
export type Start = (store: Store | undefined) => Promise<string>;

/** What a visitor sees of a response. */
export interface Seen {
  readonly status: number;
  readonly headers: Record<string, string>;
  readonly body: string;
}

/** Names that a visitor may cause, and that must all count apart. */
export const oddNames: readonly string[] = [
  ...["", "a/b", "a%2Fb", "#", "\0", "é", "e\u0301", "\ud800", "\ud801", "\ufffd", "__proto__"],
  ...["x".repeat(2000), `${"x".repeat(2000)}y`, "/".repeat(200), "€".repeat(400)],
];

/** The name that `visit` has sent. */
export function visitorOf(request: { readonly headers: Record<string, unknown> }): string {
  return JSON.parse(decodeURIComponent(String(request.headers["visitor"]))) as string;
}

/** Sends a request such as `/path` or `POST /path`. */
export async function visit(url: string, request = "/", visitor: unknown = "ann"): Promise<Seen> {
  const [path = "", method = "GET"] = request.split(" ").toReversed();
  const sent = { visitor: encodeURIComponent(JSON.stringify(visitor)) };
  const response = await fetchFresh(url + path, { method, headers: sent });
  const headers = [...response.headers].filter(([name]) => /ratelimit|retry-after/.test(name));
  const { status } = response;
  return { status, headers: Object.fromEntries(headers), body: await response.text() };
}

/** Collects the warnings of the adapters until the test ends. */
export function warnings(): unknown[] {
  const all: unknown[] = [];
  const { warn } = shared;
  shared.warn = (error) => void all.push(String(error));
  onTestFinished(() => void (shared.warn = warn));
  return all;
}

/** A test group whose clock also moves `Date`, which the libraries' own stores go by. */
export async function groupWithDate(): Promise<TestGroup> {
  vi.useFakeTimers({ toFake: ["Date"] });
  onTestFinished(() => void vi.useRealTimers());
  const group = await testGroup({ onTime: (now) => vi.setSystemTime(now), onError: () => {} });
  onTestFinished(() => group.close());
  return group;
}

/** One application with its library's own store, beside three instances of it with an adapter. */
export class Beside {
  readonly group: TestGroup;
  readonly urls: readonly string[];
  readonly #ownUrl: string;
  #turn = 0;

  private constructor(group: TestGroup, ownUrl: string, urls: readonly string[]) {
    this.group = group;
    this.#ownUrl = ownUrl;
    this.urls = urls;
  }

  static async start(start: Start): Promise<Beside> {
    const group = await groupWithDate();
    const urls = [];
    for (const store of group.stores) urls.push(await start(store));
    return new Beside(group, await start(undefined), urls);
  }

  /** Sends a request to both sides, to the instances in turn, and expects the same response. */
  async one(request = "/", visitor: unknown = "ann"): Promise<Seen> {
    const own = await visit(this.#ownUrl, request, visitor);
    const seen = await visit(this.#nextUrl(), request, visitor);
    // A refund follows its response.
    await this.group.advance(0);
    expect(seen, `request ${this.#turn}, ${request}`).toEqual(own);
    return seen;
  }

  /** Sends requests one after the other as `one` does, and returns their statuses. */
  async statuses(requests: number | readonly string[], visitor: unknown = "ann"): Promise<string> {
    const statuses = [];
    const all = typeof requests === "number" ? Array<string>(requests).fill("/") : requests;
    for (const request of all) statuses.push((await this.one(request, visitor)).status);
    return statuses.join(" ");
  }

  /** Sends `count` requests at once to each side. Returns how many pass, which must be equally many. */
  async passedOf(count: number): Promise<number> {
    const passed = async (url: () => string): Promise<number> => {
      const all = await Promise.all(Array.from({ length: count }, () => visit(url())));
      expect(all.filter(({ status }) => status >= 500)).toEqual([]);
      return all.filter(({ status }) => status === 200).length;
    };
    const own = await passed(() => this.#ownUrl);
    expect(await passed(() => this.#nextUrl())).toBe(own);
    return own;
  }

  /** Expects that each of the odd names has a count of its own, for a limit of 1. */
  async checkOddNames(): Promise<void> {
    for (const name of oddNames) expect(await this.statuses(2, name)).toBe("200 429");
  }

  /** How many entries the log gains by twelve more requests, once each instance has had one. */
  async entriesOfFlood(): Promise<number> {
    const [store] = this.group.stores;
    const index = async (): Promise<number> =>
      (await store.raw.increment({ key: "index", by: 1 })).index;
    await this.statuses(this.urls.length);
    const before = await index();
    await this.statuses(12);
    return (await index()) - before - 1;
  }

  #nextUrl(): string {
    return this.urls[this.#turn++ % this.urls.length] ?? "";
  }
}
