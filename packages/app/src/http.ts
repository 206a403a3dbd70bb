// What a store needs for HTTP. It has a file of its own so that a program without HTTP does not load it.
export { NodeMetrics } from "@quorate/server";
export { createInstanceHttpServer, relayTo } from "@quorate/server/internal";
