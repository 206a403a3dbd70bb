import type { QuorateStore } from "@quorate/coordinate";
import { RaftError } from "@quorate/core";
import { shared } from "../shared.ts";

/** Makes `store` the default store, until the returned function is called. Throws `invalid_options`. */
export function standIn(store: QuorateStore): () => void {
  if (shared.standIn !== undefined || shared.opening !== undefined) {
    const remedy =
      shared.standIn === undefined
        ? "close it, or import the module that opens it only after useAsDefault"
        : "close the test group that has called useAsDefault before";
    throw new RaftError("invalid_options", `there is a default store already: ${remedy}`);
  }
  const { warn, onForming, hooks } = shared;
  shared.standIn = store;
  return () => {
    forgetJobs();
    Object.assign(shared, { standIn: undefined, warn, onForming, hooks });
  };
}

/** Ends the jobs of `schedule`, so that a module that is loaded anew begins as in a new process. */
export function forgetJobs(): void {
  for (const job of shared.jobs.values()) void job.stop();
}
