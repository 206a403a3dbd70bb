// The HTTP interface of a replica. It has a file of its own so that only the first request loads it.
export { createOperationServer, relayToOperate } from "@quorate/server/internal";
