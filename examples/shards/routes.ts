import type { IncomingMessage } from "node:http";
import { type Host, RaftError } from "quorate";
import { wallet } from "./wallet.ts";

/** Answers an HTTP request with a status and a body for JSON. */
export async function answer(
  host: Host,
  request: IncomingMessage,
): Promise<[status: number, body: object]> {
  if ("origin" in request.headers) return [403, { error: "web pages may not call this service" }];
  try {
    return await route(host, request);
  } catch (error) {
    return [statusOf(error), { error: error instanceof Error ? error.message : String(error) }];
  }
}

async function route(
  host: Host,
  { method = "GET", url = "/", headers }: IncomingMessage,
): Promise<[status: number, body: object]> {
  const { pathname, searchParams } = new URL(`http://localhost${url}`);
  const [, tenant, action = ""] = /^\/tenants\/([\w-]+)(\/\w+)?$/.exec(pathname) ?? [];
  if (tenant === undefined) return [404, { error: "there is no such route: see README.md" }];
  const text = (name: string, pattern = /^\P{Cc}+$/u): string => {
    const value = searchParams.get(name) ?? "";
    if (pattern.test(value)) return value;
    throw new RaftError("invalid_argument", `the parameter "${name}" is missing or malformed`);
  };
  const amount = (): number => Number(text("amount", /^[1-9]\d{0,8}$/));
  // Only PUT creates a tenant, so a request that comes after its deletion gets `group_not_found`.
  const calls = async () => {
    const replica = await host.replica(tenant, { stateMachine: wallet });
    return wallet.on(replica, { idempotencyKey: headers["idempotency-key"]?.toString() });
  };

  switch (method + action) {
    case "PUT":
      await host.replica(tenant, { stateMachine: wallet, create: true });
      return [200, {}];
    case "DELETE":
      await host.remove(tenant);
      return [200, {}];
    case "GET":
      return [200, Object.fromEntries(await (await calls()).balances())];
    case "POST/deposit":
      await (await calls()).deposit(text("to"), amount());
      return [200, {}];
    case "POST/transfer": {
      const isMade = await (await calls()).transfer(text("from"), text("to"), amount());
      return isMade ? [200, {}] : [409, { error: "the balance is too low" }];
    }
    default:
      return [404, { error: "there is no such route: see README.md" }];
  }
}

function statusOf(error: unknown): number {
  if (!(error instanceof RaftError)) return 500;
  if (error.outcome === "unknown") return 504;
  if (error.code === "group_not_found" || error.code === "removed") return 404;
  if (error.code === "idempotency_conflict") return 409;
  return error.code === "invalid_argument" ? 400 : 503;
}
