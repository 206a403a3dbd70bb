import { createHttpServer, type HttpServer } from "@quorate/server";
import type { MemberStore } from "./open-store.ts";

/** The HTTP server of a member. It has a file of its own so that a member without one does not load it. */
export function httpServerOf({ replica, raw }: MemberStore, tokenFile?: string): HttpServer {
  return createHttpServer(replica, { store: raw, tokenFile });
}
