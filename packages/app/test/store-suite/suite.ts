import { hooksKey, type Store } from "@quorate/coordinate";
import type { RawStore } from "@quorate/store";
import { describe, expect, onTestFinished, test } from "vitest";
import type { Check } from "./check.ts";
import { lockCases, oversightCases, serviceCases } from "./coordination.ts";
import { counterCases } from "./counters.ts";
import { keyCases, updateCases } from "./keys.ts";
import { leaseCases } from "./leases.ts";
import { listCases, longListCases } from "./lists.ts";
import { mirrorCases } from "./mirrors.ts";
import { ownKeyCases } from "./own-keys.ts";
import { rawKeyCases, rawLeaseCases, rawWatchCases } from "./raw.ts";
import { refundCases } from "./refunds.ts";
import { refusalCases } from "./refusals.ts";
import { transactionCases } from "./transactions.ts";
import { valueCases } from "./values.ts";
import { watchCases, watchEndCases } from "./watches.ts";

const subjects = [
  keyCases,
  valueCases,
  refusalCases,
  updateCases,
  counterCases,
  refundCases,
  listCases,
  longListCases,
  transactionCases,
  ownKeyCases,
  watchCases,
  watchEndCases,
  mirrorCases,
  leaseCases,
  lockCases,
  serviceCases,
  oversightCases,
  rawKeyCases,
  rawWatchCases,
  rawLeaseCases,
];

/** A member's raw store has more methods than these. A `Record`, so that a new call does not compile here. */
const rawCalls: Record<keyof RawStore, true> = {
  range: true,
  scan: true,
  write: true,
  increment: true,
  watch: true,
  compact: true,
  limitHistory: true,
  grant: true,
  renew: true,
  revoke: true,
  lease: true,
  leases: true,
  close: true,
};

/** Registers what every `Store` must do, whether it is a member or a client. */
export function storeSuite(name: string, openEmpty: (caseNumber: number) => Promise<Store>): void {
  const open = async (caseNumber: number): Promise<Store> => {
    const store = await openEmpty(caseNumber);
    onTestFinished(() => store.close());
    return store;
  };
  describe(`the store of ${name}`, () => {
    const checked = new Set<string>();
    let caseCount = 0;
    const check: Check = (title, calls, run) => {
      for (const call of calls) checked.add(call);
      const caseNumber = caseCount++;
      test(title, async () => {
        const made = new Set<string>();
        await run(recorded(await open(caseNumber), "", made));
        expect([...made]).toEqual(expect.arrayContaining([...calls]));
      });
    };
    for (const cases of subjects) cases(check);

    test("has a case for every call", async () => {
      // A view has the calls of every store, and none that only a member has.
      const view = (await open(caseCount)).as("json");
      const keys = [view, Reflect.getPrototypeOf(view) ?? {}].flatMap((each) =>
        Reflect.ownKeys(each),
      );
      const calls = keys
        .filter((key) => key !== "constructor" && key !== "raw" && key !== hooksKey)
        .map(nameOf);
      const all = [...calls, ...Object.keys(rawCalls).map((key) => `raw.${key}`)];
      expect([...checked].toSorted()).toEqual(all.toSorted());
    });
  });
}

/** `target`, whose calls are noted in `made`. */
function recorded<Target extends object>(
  target: Target,
  prefix: string,
  made: Set<string>,
): Target {
  return new Proxy(target, {
    get(_, key): unknown {
      const value: unknown = Reflect.get(target, key);
      if (key === "raw") return recorded(value as object, "raw.", made);
      if (typeof value !== "function") return value;
      return (...args: unknown[]): unknown => {
        made.add(prefix + nameOf(key));
        const result: unknown = Reflect.apply(value, target, args);
        return key === "as" ? recorded(result as object, "", made) : result;
      };
    },
  });
}

function nameOf(key: string | symbol): string {
  return key === Symbol.asyncDispose ? "asyncDispose" : String(key);
}
