import { assert, RaftError } from "@quorate/core";
import { counterMemoryOf, CounterTable, type RawStore } from "@quorate/store";
import { vi } from "vitest";
import { Members } from "../../store/test/members.ts";
import type { RateLimitOptions } from "../src/limits/rate-limit.ts";
import { storeOfMember } from "./member-store.ts";

/** A share of a third is 10 calls. */
export const limit = { limit: 100, windowMs: 60_000, tolerance: 0.3 };

/** One member, with any number of processes that call it as clients would, and may also read its table. */
export async function group(options?: Parameters<Members["start"]>[1]) {
  const members = new Members(undefined, [1]);
  const member = (await members.start(1, options)).store;
  let processCount = 0;
  const start = async (first: RateLimitOptions = limit, role: "client" | "member" = "client") => {
    const memory = role === "member" ? await members.done(counterMemoryOf(member, 1)) : undefined;
    const table = memory && new CounterTable(memory);
    /** Lets this process see the table as it is now for ever, as if its member lagged. */
    const freezeTable = (): void => {
      assert(table !== undefined, "the process has a table");
      const frozen = new CounterTable(table.memory.slice(0));
      table.read = (key) => frozen.read(key);
    };
    const raw = {
      range: vi.fn<RawStore["range"]>((...args) => member.range(...args)),
      write: vi.fn<RawStore["write"]>((...args) => member.write(...args)),
      increment: vi.fn<RawStore["increment"]>((...args) => member.increment(...args)),
      lease: (id: string) => member.lease(id),
      close: async () => {},
    };
    const warned: string[] = [];
    const process = { id: 1e6 * ++processCount, store: raw as unknown as RawStore };
    const store = storeOfMember(
      members,
      process,
      (error) => void warned.push(error.reason),
      table && (async () => table),
    );
    const take = (key = "ip", given: RateLimitOptions = limit) =>
      members.done(store.rateLimit(key, given));
    /** Makes calls one after the other, and returns how many were allowed. */
    const passed = async (count: number, key = "ip"): Promise<number> => {
      const work = async (): Promise<number> => {
        let allowed = 0;
        for (let at = 0; at < count; at++) {
          if ((await store.rateLimit(key, limit).catch(() => {}))?.allowed === true) allowed += 1;
        }
        return allowed;
      };
      return members.done(work());
    };
    const cutOff = (code: RaftError["code"] = "deadline_exceeded"): void => {
      const error = new RaftError(code, "cut off");
      for (const call of [raw.range, raw.write, raw.increment]) call.mockRejectedValue(error);
    };
    await take("first", first);
    await members.run(200);
    for (const call of [raw.range, raw.write, raw.increment]) call.mockClear();
    /** Makes a call, and says whether its answer has needed no write. */
    const isLocal = async (key: string, given: RateLimitOptions): Promise<boolean> => {
      await take(key, given);
      return !raw.increment.mock.calls.some(
        ([sent]) => sent.key === key && sent.max === given.limit,
      );
    };
    return { store, raw, warned, take, passed, cutOff, freezeTable, isLocal };
  };
  const observer = storeOfMember(members, { id: 0, store: member });
  const counted = async (key = "ip") => (await members.done(observer.get<number>(key)))?.value;
  /** The recorded shares in twelfths, from the smallest. */
  const shares = async (): Promise<number[]> => {
    const records = await members.done(observer.list<number>("_quorate/limits/").toArray());
    return records.map(({ value }) => value / 60_060).toSorted((one, other) => one - other);
  };
  /** Lets time pass while `processes` keep making calls. */
  const run = async (ms: number, processes: { passed(count: number, key: string): unknown }[]) => {
    for (let left = ms; left > 0; left -= 2000) {
      for (const process of processes) await process.passed(1, "other");
      await members.run(Math.min(left, 2000), 100);
    }
  };
  return { members, member, observer, start, counted, shares, run };
}
