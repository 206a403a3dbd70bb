import { useEffect } from "preact/hooks";

/**
 * Runs `work` while the component is mounted and the tab can be seen. It is aborted when either ends or
 * `inputs` change, and begun anew when there is reason to.
 */
export function useWhileVisible(
  work: (signal: AbortSignal) => Promise<void>,
  inputs: readonly unknown[],
): void {
  useEffect(() => {
    let running: AbortController | undefined;
    const adjust = (): void => {
      running?.abort();
      if (document.hidden) return;
      running = new AbortController();
      void work(running.signal);
    };
    adjust();
    document.addEventListener("visibilitychange", adjust);
    return () => {
      document.removeEventListener("visibilitychange", adjust);
      running?.abort();
    };
  }, inputs);
}
