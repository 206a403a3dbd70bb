// What `openStore` adds to the protocol between an application and its member.
import type { Proxies } from "@quorate/node";
import type { ReplicaObserver } from "@quorate/runtime";
import type { SentView } from "@quorate/server/internal";
import type { InstanceStoreOptions, OpenStoreOptions } from "../start/options.ts";

/** How an option reaches the member's thread, if its value is not plain data. Plain data is copied. */
export type Crossing =
  /** It is a function on the application's thread, whose answer the member waits for. */
  | "asked"
  /** It is a function on the application's thread, which the member only notifies. */
  | "told"
  /** It is a backup target, which the application's thread serves. */
  | "target"
  /** The member's thread has a counterpart of its own, or needs none, whatever the value is. */
  | "replaced"
  /** It cannot cross, so the member stays on the application's thread. */
  | "stays";

/** The functions anywhere in `Value`. */
type FunctionsIn<Value> = Value extends (...args: never) => unknown
  ? Value
  : Value extends Uint8Array | string | number | boolean | undefined
    ? never
    : Value extends Iterable<infer Item>
      ? FunctionsIn<Item>
      : { [Name in keyof Value]-?: FunctionsIn<Value[Name]> }[keyof Value];

/** The names of those `Options` that may lose something when they are cloned for another thread. */
type NotData<Options> = {
  [Name in keyof Options]-?: [FunctionsIn<Options[Name]>] extends [never] ? never : Name;
}[keyof Options];

/** A new option that can hold a function does not compile until it is listed here. */
export const crossings: Readonly<Record<string, Crossing>> = {
  discover: "asked",
  mayFound: "asked",
  onForming: "told",
  onWaiting: "told",
  onRefused: "told",
  onFlightRecord: "told",
  onMissing: "told",
  onMended: "told",
  onFunctionError: "replaced",
  buffers: "replaced",
  poolWaitMs: "replaced",
  backup: "target",
  onError: "replaced",
  signal: "replaced",
  observer: "replaced",
  tracer: "replaced",
  isMemoryFull: "stays",
  onMemoryUse: "stays",
  tls: "stays",
} satisfies Record<NotData<InstanceStoreOptions> | NotData<OpenStoreOptions>, Crossing>;

/** One option on its way to the member's thread. */
export type SentOption =
  | readonly [name: string, way: "copied", value: unknown]
  | readonly [name: string, way: "asked" | "told" | "target"];

/** The methods of an observer. */
export const observerNames = ["onPersisted", "onApplied", "onCommitted", "onProposal"] as const;

/** One call of an observer's method. */
export type Observation = readonly [name: keyof ReplicaObserver, measurement: object];

/** Says what member a thread is to run. */
export interface ThreadRequest {
  /** The options of `openStore`, except for those that the member's thread replaces. */
  readonly options: readonly SentOption[];
  /** The methods that the option `observer` has. */
  readonly observed: readonly (keyof ReplicaObserver)[];
  /** The application's main file, which a thread cannot see for itself. */
  readonly programPath: string | undefined;
  /** The application's proxies, if the member needs them for a bucket. */
  readonly proxies: Proxies | undefined;
  readonly applicationId: number;
  /** The member's directory, if the application's thread has locked it. */
  readonly claimedPath: string | undefined;
}

/** What the member's thread calls on the application's. */
export interface HooksProtocol {
  callHook(name: string, args: readonly unknown[]): unknown;
  /** Tells the option `observer`. */
  observe(observations: readonly Observation[]): void;
}

/** How observers are added to a member that runs. */
export interface ObserversProtocol {
  /** Asks the member's thread to call `tellObservers` from now on. */
  beginObserving(): void;
  tellObservers(observations: readonly Observation[]): void;
}

/** How the application's thread finds the files of its member. */
export interface FilesProtocol {
  /** Answers with the directory that the member has now, if it has one. */
  currentDirectory(): string | undefined;
}

/** How the application's thread shows the group to the viewers of a dashboard. */
export interface OverviewProtocol {
  /** Answers with the latest view, once there is a new one. The member gathers views until `stopViewing`. */
  nextGroupView(): SentView | undefined;
  stopViewing(): void;
}
