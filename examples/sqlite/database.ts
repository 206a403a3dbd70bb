import { join } from "node:path";
import {
  exactlyOnce,
  openSession,
  type Replica,
  type Session,
  type StartOptions,
  startReplica,
} from "quorate";
import { decodeResult, encode, type Result, type Statement } from "./commands.ts";
import { SqliteMachine } from "./state-machine.ts";

/** One member of a replicated SQLite. Every member takes writes and reads. */
export interface ReplicatedDatabase {
  readonly replica: Replica<Statement, unknown[]>;
  /** Runs the statements as one transaction, and only once, even if the leader changes meanwhile. */
  write(statements: readonly Statement[]): Promise<Result>;
  /** Returns the rows of a SELECT, which sees every write that was acknowledged before. */
  read(statement: Statement): Promise<unknown[]>;
  close(): Promise<void>;
}

/** Starts a member. Each process sends `schema` before its first call, so use `IF NOT EXISTS` there. */
export async function startDatabase(
  options: Omit<StartOptions<Statement, unknown[]>, "stateMachine">,
  schema: readonly Statement[],
): Promise<ReplicatedDatabase> {
  const machine = new SqliteMachine(join(options.dataDir, "sqlite"));
  const replica = await startReplica({ ...options, stateMachine: exactlyOnce(machine) });

  // A session needs a leader, which a starting member may lack. After a failure, the next call tries again.
  let opening: Promise<Session> | undefined;
  async function open(): Promise<Session> {
    try {
      const session = await openSession(replica);
      const result = decodeResult((await session.propose(encode(schema))).result);
      if ("error" in result) throw new Error(`the schema is wrong: ${result.error}`);
      return session;
    } catch (error) {
      opening = undefined;
      throw error;
    }
  }

  return {
    replica,
    async write(statements) {
      const session = await (opening ??= open());
      return decodeResult((await session.propose(encode(statements))).result);
    },
    async read(statement) {
      await (opening ??= open());
      return (await replica.read(statement)).answer;
    },
    async close() {
      await replica.close();
      machine.close();
    },
  };
}
