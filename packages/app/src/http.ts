// What a store needs for HTTP and metrics. It has a file of its own so that a program without them does not
// load it.
export { NodeMetrics } from "@quorate/server";
export { ApplicationMetrics, createInstanceHttpServer, relayTo } from "@quorate/server/internal";
