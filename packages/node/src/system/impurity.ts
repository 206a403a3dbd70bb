/** The functions whose answers differ from one replica to the next, by the global that has them. */
const sources = [
  ["Date", "now"],
  ["Math", "random"],
  ["performance", "now"],
  ["crypto", "randomUUID"],
  ["crypto", "getRandomValues"],
] as const;

/**
 * Runs `work`, which must not be async, and names the first clock or source of randomness that it used. They
 * answer as usual. It does not notice functions that were imported by name, or that cannot be replaced.
 */
export function findImpurity(work: () => void): string | undefined {
  let used: string | undefined;
  const watch = (holder: object, key: string, name: string): (() => void) => {
    const original: unknown = Reflect.get(holder, key);
    if (typeof original !== "function") return () => {};
    const value = new Proxy(original, {
      apply(target, self, args): unknown {
        used ??= `${name}()`;
        return Reflect.apply(target, self, args);
      },
      construct(target, args, kind): object {
        if (args.length === 0) used ??= `new ${name}()`;
        // oxlint-disable-next-line typescript/no-unsafe-return -- whatever is constructed is an object
        return Reflect.construct(target, args, kind);
      },
    });
    const own = Reflect.getOwnPropertyDescriptor(holder, key);
    Reflect.defineProperty(holder, key, { value, configurable: true });
    return () =>
      void (own ? Reflect.defineProperty(holder, key, own) : Reflect.deleteProperty(holder, key));
  };
  const ends = sources.map(([name, key]) => watch(globalThis[name], key, `${name}.${key}`));
  ends.push(watch(globalThis, "Date", "Date"));
  try {
    work();
  } finally {
    for (const end of ends) end();
  }
  return used;
}
