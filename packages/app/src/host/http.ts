// The HTTP interface of a host. It has a file of its own so that only the first request loads it.
export { createHostServer } from "@quorate/server/internal";
