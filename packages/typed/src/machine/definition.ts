import { ignoreError, isOn, isSafe, messageOf, shownForNumber } from "@quorate/core";
import { type ArgumentSchema, type Clock, refuse } from "@quorate/runtime";
import { copyOf, isObject, kindOf } from "../values/plain.ts";
import { type ErrorClass, errorClassesOf, hasOwnClass } from "./result.ts";

/** Functions by name, each of which takes the state followed by its own arguments. */
export type StateFunctions<State> = Readonly<
  Record<string, (state: State, ...args: never[]) => unknown>
>;

/** The arguments of a command or a query, without the state. */
export type ArgumentsOf<F> = F extends (state: never, ...args: infer Args) => unknown
  ? Args
  : never;

/** The return type of a command or a query. */
export type ResultOf<F> = F extends (...args: never[]) => infer Result ? Result : never;

/**
 * The names of `Functions`. The compiler checks the options once before it has inferred the
 * functions, and any name must be accepted at that point.
 */
type NameOf<Functions> = unknown extends Functions ? string : keyof Functions & string;

// oxlint-disable-next-line typescript/ban-ts-comment -- only older compilers have an error
/** @ts-ignore TypeScript before 5.4 lacks `NoInfer`, and takes it for `any`. */
type BuiltInNoInfer<T> = NoInfer<T>;

/**
 * `T`, at a place from which the compiler infers nothing. Only compilers without `NoInfer` get the
 * substitute, since that loses the type of the state in a generic function.
 */
type NotInferred<T> = [BuiltInNoInfer<0>] extends [1]
  ? [T][T extends unknown ? 0 : never]
  : BuiltInNoInfer<T>;

type SchemasOf<Args> = { readonly [At in keyof Args]: ArgumentSchema<Args[At]> };

/** The options of `replicated`: a state, and the commands and queries that work on it. */
export interface ReplicatedOptions<State extends object, Commands, Queries> {
  /**
   * Returns the state before the first command, which must be an object of plain data. Each of its fields
   * is written to the log once. So a later version of the program may add fields here, but cannot change
   * the initial value of a field that a group already has. All initial fields together must fit into one
   * command, which can have 4 MiB.
   */
  readonly initial: () => State;
  /**
   * Functions that change the state, and may return a result. Every replica runs them, so they may
   * depend only on the state and their arguments, and cannot be `async`. A command that throws
   * changes nothing.
   *
   * If a member lacks a command that has already run, it stops with `state_machine_failed` when it meets
   * the command in the log, and the other members keep working. If it starts from a later snapshot, or
   * receives one, it keeps running and warns. The group then refuses the command until this member has it
   * again, or is removed. If the command is a migration, the member stops instead, and a new member
   * without the migration never becomes a voter.
   *
   * The state, arguments and results are plain data. An instance of a subclass of `Map`, `Set`, `Date` or
   * `Uint8Array` becomes one of the base class, and holes in arrays become undefined.
   */
  readonly commands: Commands & StateFunctions<NotInferred<State>>;
  /**
   * Functions that answer questions about the state. Any change that a query makes to the state,
   * for example by sorting an array, is discarded.
   *
   * @default none
   */
  readonly queries?: (Queries & StateFunctions<NotInferred<State>>) | undefined;
  /**
   * Your own classes of the errors that commands throw, so that `instanceof` works for the caller. Remote
   * clients get only errors of these classes, and an id in place of any other.
   *
   * The caller gets a copy of the error, of the nearest class that is listed or built in. The copy has the
   * `name`, 300 characters of the `message`, and up to 1 KiB of enumerable fields that are plain data. No
   * constructor runs, so it lacks `#private` fields and the original `stack` and `cause`.
   *
   * @default only the built-in classes, such as `RangeError`
   */
  readonly errors?: Readonly<Record<string, ErrorClass>> | undefined;
  /**
   * Schemas that validate the arguments of commands and queries: for each name, one schema for each
   * argument. The function receives the output of the schemas.
   *
   * Any library that implements Standard Schema works. A list must be an array, not `...rest`. An invalid
   * argument rejects the call with `invalid_argument`, whose `cause` has the issues, and nothing is sent.
   * The call waits for an asynchronous schema until its timeout.
   *
   * @default arguments only have to be plain data
   */
  readonly schemas?:
    | NotInferred<{
        readonly [Name in keyof (Commands & Queries)]?: SchemasOf<
          ArgumentsOf<(Commands & Queries)[Name]>
        >;
      }>
    | undefined;
  /**
   * The names of the commands that only make the state smaller. They are accepted even at the limit on
   * memory. The size of the state is an estimate, which can lag by 4,096 commands, or by an eighth if that
   * is more.
   *
   * @default none
   */
  readonly frees?: NotInferred<readonly NameOf<Commands>[]> | undefined;
  /**
   * The names of the commands that change the shape of the state. Once such a command has run, a
   * version of the program that lacks it stops instead of misreading the state, even if it starts
   * from a later snapshot. So a migration must stay in the program for good.
   *
   * @default none
   */
  readonly migrations?: NotInferred<readonly NameOf<Commands>[]> | undefined;
  /**
   * The newest format of Quorate's own encoding that this member agrees to use. As long as one
   * member holds the group back, all members can return to the earlier version of Quorate.
   *
   * @default the newest format that this version knows
   */
  readonly formatMax?: number | undefined;
  /**
   * Whether the caller first runs each command twice without effect, and refuses a command that
   * reads a clock, draws a random number, or behaves differently the second time. This check costs
   * a read. Without a leader, it delays the command by a quarter of a second, and uses the state at hand.
   *
   * @default true, unless `NODE_ENV` is `production`
   */
  readonly rehearse?: boolean | undefined;
}

/** What typed state needs from the place where it runs. */
export interface Platform {
  readonly clock: Clock;
  readonly isDevelopment: boolean;
  /** Runs `work`, and names a clock or source of randomness that it used; undefined if none was noticed. */
  findImpurity(work: () => void): string | undefined;
  /** Reports what a listener has thrown. */
  warn(error: unknown): void;
  /** Tells the user that a listener no longer hears anything. */
  notify?(message: string): void;
}

/** A command or a query, without its types. */
export type StateFunction = (state: object, args: readonly unknown[]) => unknown;

/** A change of a database's schema, which enters the log like a call of a migration. */
export interface Step {
  readonly name: string;
  readonly sql: string;
}

/** Options that were checked. */
export interface Definition {
  /** The fields of the initial state. */
  readonly initial: ReadonlyMap<string, unknown>;
  readonly commands: ReadonlyMap<string, StateFunction>;
  readonly queries: ReadonlyMap<string, StateFunction>;
  readonly errors: ReadonlyMap<string, ErrorClass>;
  /** Whether remote clients may see `error`, which has the nearest of those classes. */
  readonly isForClients: (error: Error) => boolean;
  readonly schemas: ReadonlyMap<string, readonly ArgumentSchema[]>;
  readonly frees: ReadonlySet<string>;
  readonly migrations: ReadonlySet<string>;
  /** What callers propose, in this order, before their calls. A step that is repeated has no effect. */
  readonly steps: readonly Step[];
  /**
   * The newest format that the program allows, which may be newer than any that this version of
   * Quorate knows.
   */
  readonly formatMax: number;
  readonly rehearse: boolean;
}

/** Checks `options`, and fills in the defaults. Throws `invalid_options`. */
export function definitionOf<State extends object, Commands, Queries>(
  options: ReplicatedOptions<State, Commands, Queries>,
  isDevelopment: boolean,
): Definition {
  if (typeof options?.initial !== "function") {
    refuse("initial must be a function that returns the state");
  }
  const commands = functionsOf("commands", options.commands);
  const queries = functionsOf("queries", options.queries ?? {});
  for (const name of queries.keys()) {
    if (commands.has(name)) refuse(`${name} is the name of both a command and a query`);
  }
  const schemas = new Map<string, readonly ArgumentSchema[]>();
  for (const [name, list] of Object.entries<unknown>(options.schemas ?? {})) {
    if (!commands.has(name) && !queries.has(name)) {
      refuse(`schemas.${name} is for no command or query`);
    }
    if (!Array.isArray(list) || !list.every(isSchema)) {
      refuse(`schemas.${name} must be an array with a Standard Schema for each argument`);
    }
    schemas.set(name, list);
  }
  const errors = errorClassesOf(options.errors);
  const frees = commandsIn("frees", options.frees, commands);
  const migrations = commandsIn("migrations", options.migrations, commands);
  const { formatMax = Number.MAX_SAFE_INTEGER } = options;
  if (!isSafe(formatMax) || formatMax < 1) {
    refuse(`formatMax must be a whole number, at least 1: got ${shownForNumber(formatMax)}`);
  }
  const initial = fieldsOf(options.initial());
  return {
    initial,
    commands,
    queries,
    errors,
    isForClients: hasOwnClass,
    schemas,
    frees,
    migrations,
    steps: [],
    formatMax,
    rehearse: isOn("rehearse", options.rehearse ?? isDevelopment),
  };
}

function commandsIn(
  option: string,
  given: readonly string[] | undefined,
  commands: Definition["commands"],
): ReadonlySet<string> {
  const names = new Set(given);
  for (const name of names) {
    if (!commands.has(name)) refuse(`${option} names ${name}, which is no command`);
  }
  return names;
}

function fieldsOf(initial: unknown): ReadonlyMap<string, unknown> {
  let state: unknown;
  try {
    state = copyOf(initial);
  } catch (error) {
    refuse(`in the initial state, ${messageOf(error)}`);
  }
  if (!isObject(state) || kindOf(state) !== "object") {
    refuse("initial must return an object, such as ({ count: 0 })");
  }
  return new Map(Object.entries(state));
}

function functionsOf(option: string, functions: unknown): ReadonlyMap<string, StateFunction> {
  if (!isObject(functions)) refuse(`${option} must be an object of functions`);
  return new Map(
    Object.entries(functions).map(([name, given]: [string, unknown]) => {
      if (typeof given !== "function") refuse(`${option}.${name} must be a function`);
      if (name === "then") {
        refuse(`${option}.then would be taken for that of a promise: choose another name`);
      }
      const mustNotWait = `${option}.${name} must not be async: await first, and pass the result in`;
      if (given.constructor.name === "AsyncFunction") refuse(mustNotWait);
      const run: StateFunction = (state, args) => {
        const result: unknown = Reflect.apply(given, functions, [state, ...args]);
        if (!(result instanceof Promise)) return result;
        // Left unhandled, its rejection would end the process of every replica.
        result.catch(ignoreError);
        throw new TypeError(mustNotWait);
      };
      return [name, run];
    }),
  );
}

function isSchema(value: unknown): value is ArgumentSchema {
  return (isObject(value) || typeof value === "function") && "~standard" in value;
}
