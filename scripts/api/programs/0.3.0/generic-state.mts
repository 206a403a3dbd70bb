// Typed state that a generic function makes. Its commands get their types without annotations.
import { replicated } from "quorate";

export function table<Value>() {
  return replicated({
    initial: () => ({ rows: new Map<string, Value>() }),
    commands: {
      put: ({ rows }, key: string, value: Value) => void rows.set(key, value),
      drop: ({ rows }, key: string) => rows.delete(key),
    },
    queries: { get: ({ rows }, key: string) => rows.get(key) },
    frees: ["drop"],
  });
}

table<number>();
