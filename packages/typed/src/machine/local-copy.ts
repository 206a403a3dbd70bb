import type { Replica } from "@quorate/runtime";

/** The copy in this process behind a replica whose copies come and go. Functions can reach no other. */
export interface LocalCopy {
  /** The name of the group. */
  readonly name: string;
  /** Undefined while calls go to another host. */
  current(): Replica<unknown, unknown> | undefined;
  /** Whether this host is to have one, or not; `ended` once the replica is closed or its group removed. */
  plan(): "here" | "elsewhere" | "ended";
  /** Calls `listener` when either may have changed, until the returned function is called. */
  onChange(listener: () => void): () => void;
}

/**
 * The property that holds a `LocalCopy`. The symbol is registered, so all loaded instances of the library use
 * the same one.
 */
const key = Symbol.for("quorate.localCopy");

/** Says that `replica` may send its calls to other hosts. */
export function withLocalCopy(replica: object, copy: LocalCopy): void {
  Object.defineProperty(replica, key, { value: copy });
}

/** Undefined for a replica that always has its state here. */
export function localCopyOf(replica: object): LocalCopy | undefined {
  const property: TypedPropertyDescriptor<LocalCopy> | undefined = Object.getOwnPropertyDescriptor(
    replica,
    key,
  );
  return property?.value;
}
