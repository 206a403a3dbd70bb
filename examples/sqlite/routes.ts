import type { IncomingMessage } from "node:http";
import { backUpReplica, RaftError } from "quorate";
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
  const { replica } = database;

  switch (`${method} ${pathname}`) {
    case "POST /deposit":
      return database.write(book(text("to"), number("amount")));
    case "POST /transfer":
      return database.write(transfer(text("from"), text("to"), number("amount")));
    case "GET /bookings":
      return { rows: await database.read(bookings(text("of"))) };
    case "GET /status": {
      const { id, leader, appliedIndex } = replica.status();
      return { id, leader, appliedIndex, voters: replica.members.list().confState.voters };
    }
    case "POST /replace": {
      const by = { id: number("by"), address: text("address") };
      const timeoutMs = 3_600_000; // The default of a minute is too short to copy gigabytes.
      const { confState } = await replica.members.replace(number("id"), by, { timeoutMs });
      return { voters: confState.voters };
    }
    case "POST /backup":
      await backUpReplica(replica, "bank.snap");
      return { file: "bank.snap" };
    default:
      return undefined;
  }
}

function statusOf(error: unknown): number {
  if (!(error instanceof RaftError)) return 500;
  if (error.outcome === "unknown") return 504;
  return error.code === "invalid_argument" ? 400 : 503;
}
