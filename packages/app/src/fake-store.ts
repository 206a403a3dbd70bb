import { disposable, hooksKey, invalid, type Store, type Untyped } from "@quorate/coordinate";
import { shown } from "@quorate/core";

/**
 * The type of a method without its type parameters, so that a fake may return values of a single
 * type.
 */
type Plain<Member> = Member extends (...args: infer Args) => infer Result
  ? (...args: Args) => Result
  : Member;

/** The methods and properties of a store that a test wants to replace. */
type FakeMethods<Value> = {
  readonly [Name in keyof Store<Value>]?: Plain<Store<Value>[Name]>;
};

/** The compiler demands that this names every method of a store. */
const everyMethod: Record<Exclude<keyof Store, "raw" | symbol>, true> = {
  ...{ get: true, put: true, delete: true, update: true, increment: true, rateLimit: true },
  ...{ list: true, count: true, transaction: true, watch: true, mirror: true, lease: true },
  ...{ expire: true, compact: true, limitHistory: true, as: true, close: true },
  ...{ lock: true, tryLock: true, withLock: true, lead: true, join: true, members: true },
  ...{ schedule: true, jobs: true, job: true, runJob: true, pauseJob: true, resumeJob: true },
  ...{ forgetJob: true, locks: true, leaders: true, presence: true, leases: true },
};

/**
 * Creates a complete `Store` for tests from the given `methods`. A fake that is made this way still
 * compiles when `Store` gains methods.
 *
 * Every other method is forwarded to the store `rest`. Without `rest`, the other methods throw
 * `invalid_argument`, except for `close`, which does nothing. The views that `as` returns use the
 * same `methods`.
 *
 * The methods replace only the calls that your own code makes. For example, the `withLock` of
 * `rest` does not call a faked `lock`.
 *
 * @example
 * ```ts
 * import { openStore } from "quorate";
 * import { fakeStore } from "quorate/testing";
 *
 * const counting = fakeStore({ increment: async () => 42 });
 * console.log(await counting.increment("visits"));
 *
 * const real = await openStore({ inMemory: true });
 * const readOnly = fakeStore({ put: () => Promise.reject(new Error("down")) }, real);
 * console.log(await readOnly.get("key"));
 * await readOnly.close();
 * ```
 */
export function fakeStore<Value = Untyped>(
  methods: FakeMethods<Value> = {},
  rest?: Store<Value>,
): Store<Value> {
  checkArguments(methods, rest);
  const fake = {
    get raw() {
      return methods.raw ?? rest?.raw ?? missing("raw");
    },
  };
  // Whatever prints or copies the fake must not ask for it.
  Object.defineProperty(fake, "raw", { enumerable: false });
  Object.defineProperty(fake, hooksKey, {
    get: (): unknown => rest && Reflect.get(rest, hooksKey),
  });
  for (const name of Object.keys(everyMethod)) {
    Reflect.set(fake, name, (...given: unknown[]): unknown => {
      if (Reflect.get(methods, name) !== undefined) return call(methods, name, given);
      if (name === "as") return fakeStore(methods, rest && asStore<Value>(call(rest, name, given)));
      if (rest !== undefined) return call(rest, name, given);
      return name === "close" ? Promise.resolve() : missing(name);
    });
  }
  const store = asStore<Value>(fake);
  return disposable(store, () => store.close());
}

function checkArguments(methods: unknown, rest: unknown): void {
  if (typeof methods !== "object" || methods === null) {
    throw invalid(`fakeStore takes an object with methods of a store: got ${shown(methods)}`);
  }
  for (const name of Object.keys(everyMethod)) {
    const method: unknown = Reflect.get(methods, name);
    if (method !== undefined && typeof method !== "function") {
      throw invalid(`the ${name} of a fake store must be a function: got ${shown(method)}`);
    }
  }
  if (rest !== undefined && (typeof rest !== "object" || rest === null || !("get" in rest))) {
    throw invalid(
      `the second argument of fakeStore must be a store, not its promise: got ${shown(rest)}`,
    );
  }
}

function call(owner: object, name: string, given: readonly unknown[]): unknown {
  const method: unknown = Reflect.get(owner, name);
  return typeof method === "function" ? Reflect.apply(method, owner, given) : missing(name);
}

function missing(name: string): never {
  throw invalid(
    `this fake store has no ${name}: give fakeStore one, or a store to pass on to as its second argument`,
  );
}

function asStore<Value>(store: unknown): Store<Value> {
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- it has all methods of a store
  return store as Store<Value>;
}
