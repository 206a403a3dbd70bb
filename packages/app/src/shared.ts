import type { Hook, JobTrouble, Store } from "@quorate/coordinate";
import { processWide } from "@quorate/core";
import { printWarning, type Warn } from "@quorate/node";
import type { Context, FormingEvent } from "@quorate/runtime";
import type { FormingHooks } from "./environment.ts";

/** A job of `schedule` that has not been stopped. */
export interface ScheduledJob {
  /** Identifies the loaded instance of the library that has scheduled the job. */
  readonly copy: object;
  /**
   * The job's expression and the source text of its work. It is undefined until the code that
   * scheduled the job has yielded.
   */
  text: string | undefined;
  stop(): Promise<void>;
}

/** What all loaded instances of the library in this process have in common. They may be of different versions. */
export const shared: {
  /** The default store, from when it begins to open until it closes. */
  opening?: Promise<Store> | undefined;
  /** The store of a test group that takes its place. */
  standIn?: Store | undefined;
  /** What `defaultStore` was last given as `onError`. */
  warn?: Warn | undefined;
  /** Makes the spans of the `tracer` that it was last given. */
  spanHook?: Hook | undefined;
  /** What it was last given for an instance. */
  onForming?: ((event: FormingEvent) => void) | undefined;
  hooks?: FormingHooks | undefined;
  /** The context of the call that gave `hooks`. The store opens in it, whichever call opens it. */
  hooksContext?: Context | undefined;
  /** Whether it was said that the store waits for a directory. */
  standsBy?: boolean | undefined;
  readonly jobs: Map<string, ScheduledJob>;
} = processWide("defaultStore", () => ({ jobs: new Map() }));

/** Where the warnings of the default store go. */
export function onError(error: unknown, job?: JobTrouble): void {
  (shared.warn ?? printWarning)(error, job);
}
