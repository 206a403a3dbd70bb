import { isOn, isSafe, messageOf, RaftError, shownForNumber } from "@quorate/core";
import type { ArgumentSchema, Clock } from "@quorate/runtime";
import { copyOf, isObject, kindOf } from "../values/plain.ts";

/** Functions of the state and of arguments of their own, by name. */
export type StateFunctions<State> = Readonly<
  Record<string, (state: State, ...args: never[]) => unknown>
>;

/** The arguments of such a function, without the state. */
export type ArgumentsOf<F> = F extends (state: never, ...args: infer Args) => unknown
  ? Args
  : never;

/** What it returns. */
export type ResultOf<F> = F extends (...args: never[]) => infer Result ? Result : never;

/** A class of errors. */
export type ErrorClass = abstract new (...args: never[]) => Error;

/** The compiler checks the options once before it has inferred the functions: any name must pass then. */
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

/** A state, and what can be done with it. */
export interface ReplicatedOptions<State extends object, Commands, Queries> {
  /**
   * The state before the first command: an object of plain data. Each of its fields goes into the log once,
   * so a later version of the program may add fields here, and cannot change those that a group already has.
   */
  readonly initial: () => State;
  /**
   * Functions that change the state, and may return a result. Every replica runs them, so they may depend
   * only on the state and their arguments, and cannot be `async`. One that throws changes nothing.
   */
  readonly commands: Commands & StateFunctions<NotInferred<State>>;
  /**
   * Functions that answer from the state. What they change in it, say by sorting an array, is discarded.
   *
   * @default none
   */
  readonly queries?: (Queries & StateFunctions<NotInferred<State>>) | undefined;
  /**
   * Your classes of the errors that commands throw, so that `instanceof` works for the caller.
   *
   * @default only those of the language, such as `RangeError`
   */
  readonly errors?: Readonly<Record<string, ErrorClass>> | undefined;
  /**
   * For a command or a query, a schema for each argument. The function gets the output of the schemas.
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
   * The commands that only make the state smaller. They are accepted even at the limit on memory.
   *
   * @default none
   */
  readonly frees?: NotInferred<readonly NameOf<Commands>[]> | undefined;
  /**
   * The commands that give the state another shape. Once one was used, a version of the program without it
   * stops instead of misreading the state, even if it starts from a later snapshot. So they stay for good.
   *
   * @default none
   */
  readonly migrations?: NotInferred<readonly NameOf<Commands>[]> | undefined;
  /**
   * The newest format of Quorate's own bytes that this member agrees to. While one member holds the group
   * back, all can return to the earlier version of Quorate.
   *
   * @default the newest that it knows
   */
  readonly formatMax?: number | undefined;
  /**
   * Whether the caller first tries each command twice without effect, and refuses one that reads a clock,
   * draws a random number or does not do the same both times. This costs a linearizable read.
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

/** Options that were checked. */
export interface Definition {
  /** The fields of the initial state. */
  readonly initial: ReadonlyMap<string, unknown>;
  readonly commands: ReadonlyMap<string, StateFunction>;
  readonly queries: ReadonlyMap<string, StateFunction>;
  readonly errors: ReadonlyMap<string, ErrorClass>;
  readonly schemas: ReadonlyMap<string, readonly ArgumentSchema[]>;
  readonly frees: ReadonlySet<string>;
  readonly migrations: ReadonlySet<string>;
  /** It may be more than this version of Quorate knows. */
  readonly formatMax: number;
  readonly rehearse: boolean;
}

const builtInErrors = { Error, RangeError, ReferenceError, SyntaxError, TypeError, URIError };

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
  const errors = new Map(Object.entries<ErrorClass>({ ...builtInErrors, ...options.errors }));
  for (const [name, kind] of errors) {
    if (kind !== Error && !(kind?.prototype instanceof Error)) {
      refuse(`errors.${name} must be a class that extends Error`);
    }
  }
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
    schemas,
    frees,
    migrations,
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
        result.catch(() => {});
        throw new TypeError(mustNotWait);
      };
      return [name, run];
    }),
  );
}

function isSchema(value: unknown): value is ArgumentSchema {
  return (isObject(value) || typeof value === "function") && "~standard" in value;
}

function refuse(message: string): never {
  throw new RaftError("invalid_options", message);
}
