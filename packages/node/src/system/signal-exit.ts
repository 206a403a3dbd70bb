/**
 * Counts the active copies of the package signal-exit 3 and 4. Each has a listener for signals, which ends
 * the process only if it is alone, and runs callbacks of the application after all listeners of `exit`.
 */
export function signalExitCount(): number {
  const emitters: unknown[] = [
    Reflect.get(process, "__signal_exit_emitter__"),
    Reflect.get(globalThis, Symbol.for("signal-exit emitter")),
  ];
  return emitters.reduce<number>((sum, emitter) => {
    const count: unknown =
      typeof emitter === "object" && emitter !== null && Reflect.get(emitter, "count");
    return sum + (typeof count === "number" ? count : 0);
  }, 0);
}
