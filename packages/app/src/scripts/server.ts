// The server behind a member's socket. It has a file of its own so that only the first request loads it.
import { openSnapshotArchive } from "@quorate/node";
import type { HttpServerOptions } from "@quorate/server";
import { createInstanceHttpServer, type InstanceHttpServer } from "@quorate/server/internal";
import type { ApplicationMember } from "../start/here.ts";

/**
 * Creates a server with the options `common`. While the member has yet to open, `running` is undefined, and the
 * server only says what it `waitsFor`.
 */
export function newSocketServer(
  common: HttpServerOptions,
  running: ApplicationMember | undefined,
  waitsFor: () => string,
): InstanceHttpServer {
  if (running === undefined) return createInstanceHttpServer(common, waitsFor);
  const { member: store, overview, replica } = running;
  const openSnapshot = async (): ReturnType<typeof openSnapshotArchive> => {
    const folder = await running.currentDirectory();
    return folder === undefined ? undefined : openSnapshotArchive(folder);
  };
  const server = createInstanceHttpServer(
    { ...common, store, overview, openSnapshot },
    () => undefined,
  );
  server.attach(replica);
  return server;
}
