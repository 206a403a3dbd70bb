/** What `quorate` itself exports: all that a member needs, and the store for a process that is none. */
export * from "@quorate/node";
export { connectStore } from "./client/store/connect.ts";
export type { ConnectStoreOptions } from "./client/store/options.ts";
export { schedule } from "./environment/schedule.ts";
export { defaultStore } from "./environment/store.ts";
