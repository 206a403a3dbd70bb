import { once } from "node:events";
import { createServer, type IncomingMessage } from "node:http";
import { ApiError } from "@quorate/client";
import { apiErrorOf, methods, resourceOf, splitTarget } from "@quorate/client/internal";
import { ignoreError } from "@quorate/core";
import { type Address, formatAddress } from "@quorate/node";
import {
  checkHost,
  errorAnswer,
  type HttpAnswer,
  HttpPage,
  loadPageFiles,
  methodNotAllowed,
  sendAnswer,
} from "@quorate/server/internal";

/** Serves the dashboard without a group. */
export interface PageServer {
  /** The address of the page, which ends with a slash. */
  readonly url: string;
  /** Stops listening, and ends all connections. */
  close(): Promise<void>;
}

/**
 * Serves the page at `address`, and `file`, a flight record or a scenario, at `/file`. Rejects if the page's
 * files are missing, or if it cannot listen.
 */
export async function startPageServer(address: Address, file?: Uint8Array): Promise<PageServer> {
  const files = new Map(await loadPageFiles("none"));
  if (file !== undefined) files.set("file", file);
  const page = new HttpPage(async () => files);
  const server = createServer((request, response) => {
    answer(page, request)
      .catch((thrown: unknown) => errorAnswer(apiErrorOf(thrown, "read")))
      .then((found) => sendAnswer(response, found))
      .catch((error: unknown) => {
        ignoreError(error);
        response.destroy();
      });
  });
  server.maxConnections = 1024;
  await once(server.listen(address.port, address.host), "listening");
  const bound = server.address();
  const port = typeof bound === "object" && bound !== null ? bound.port : address.port;
  const host = ["0.0.0.0", "::"].includes(address.host) ? "localhost" : address.host;
  return {
    url: `http://${formatAddress({ host, port })}/`,
    async close() {
      const closed = once(server.close(), "close");
      server.closeAllConnections();
      await closed;
    },
  };
}

async function answer(page: HttpPage, request: IncomingMessage): Promise<HttpAnswer> {
  checkHost(request.headers.host ?? "", request.socket, "this page");
  const { path } = splitTarget(request.url ?? "");
  const resource = path === "/file" ? ({ kind: "page", file: "file" } as const) : resourceOf(path);
  if (resource?.kind !== "page") {
    throw new ApiError("unknown_path", `nothing is served at ${path}: this is no node of a group`);
  }
  const method = request.method ?? "";
  if (!methods.page.includes(method)) return methodNotAllowed(method, methods.page);
  return page.answer(request, resource.file);
}
