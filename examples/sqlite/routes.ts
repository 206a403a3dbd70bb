import type { IncomingMessage } from "node:http";
import { RaftError } from "quorate";
import { book, bookings, transfer } from "./bank.ts";
import type { ReplicatedDatabase } from "./database.ts";

/** Answers an HTTP request with a status and a body for JSON. */
export async function answer(
  database: ReplicatedDatabase,
  request: IncomingMessage,
): Promise<[status: number, body: object]> {
  if ("origin" in request.headers) return [403, { error: "web pages may not call this service" }];
  try {
    const body = await route(database, request);
    if (body === undefined) return [404, { error: "there is no such route: see README.md" }];
    return ["error" in body ? 409 : 200, body];
  } catch (error) {
    return [statusOf(error), { error: error instanceof Error ? error.message : String(error) }];
  }
}

async function route(
  database: ReplicatedDatabase,
  { method = "GET", url = "/" }: IncomingMessage,
): Promise<object | undefined> {
  const { pathname, searchParams } = new URL(`http://localhost${url}`);
  const text = (name: string, pattern = /^\P{Cc}+$/u): string => {
    const value = searchParams.get(name) ?? "";
    if (pattern.test(value)) return value;
    throw new RaftError("invalid_argument", `the parameter "${name}" is missing or malformed`);
  };
  const number = (name: string): number => Number(text(name, /^[1-9]\d{0,14}$/));

  switch (`${method} ${pathname}`) {
    case "POST /deposit":
      return database.write(book(text("to"), number("amount")));
    case "POST /transfer":
      return database.write(transfer(text("from"), text("to"), number("amount")));
    case "GET /bookings":
      return { rows: await database.read(bookings(text("of"))) };
    default:
      return undefined;
  }
}

function statusOf(error: unknown): number {
  if (!(error instanceof RaftError)) return 500;
  if (error.outcome === "unknown") return 504;
  return error.code === "invalid_argument" ? 400 : 503;
}
