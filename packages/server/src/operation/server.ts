import { adminTimeoutMsMax } from "@quorate/client/internal";
import { noQuery, type Replica } from "@quorate/runtime";
import type { Operated } from "../http/admin-calls.ts";
import { BaseHttpServer } from "../http/base-server.ts";
import type { HttpServerOptions } from "../http/options.ts";
import { HostService, type HostToOperate } from "./host-service.ts";
import { OperationService } from "./service.ts";

/** Creates the server through which any replica is operated. It listens nowhere, and checks no token. */
export function createOperationServer(
  replica: Replica<never, unknown>,
  options: Omit<HttpServerOptions, "store">,
): BaseHttpServer {
  const operated: Operated = {
    replica,
    catchUp: async (read) => void (await replica.read(noQuery, read)),
  };
  const server = new BaseHttpServer(options);
  server.startService((deps) => new OperationService(operated, options, deps));
  return server;
}

/** Creates the server through which a host is operated. It listens nowhere, and checks no token. */
export function createHostServer(
  host: HostToOperate,
  options: Omit<HttpServerOptions, "store">,
): BaseHttpServer {
  // The body of a restore is read only as fast as the hosts store it.
  const server = new BaseHttpServer({ ...options, requestTimeoutMs: adminTimeoutMsMax });
  server.startService((deps) => new HostService(host, deps));
  return server;
}
