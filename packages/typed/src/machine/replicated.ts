import { type LogIndex, RaftError } from "@quorate/core";
import {
  type CallOptions,
  exactlyOnce,
  inCurrentContext,
  innerOf,
  makersKeepingNoCommands,
  type ReadOptions,
  type StateMachineMaker,
  type TermOption,
  withRegistry,
} from "@quorate/runtime";
import type { StatePath } from "../drafts/transaction.ts";
import { ownArguments } from "./arguments.ts";
import { Caller, type ReplicatedReplica } from "./caller.ts";
import { encodeTypedCommand } from "./command.ts";
import {
  type ArgumentsOf,
  type Definition,
  definitionOf,
  type Platform,
  type ReplicatedOptions,
  type ResultOf,
} from "./definition.ts";
import type { ReplicatedQuery } from "./defined.ts";
import { type Formats, ownFormats } from "./format.ts";
import { listen } from "./listeners.ts";
import { TypedMachine } from "./machine.ts";

/** Commands or queries as their callers see them: without the state, and with promises. */
export type ReplicatedCalls<Functions> = {
  readonly [Name in keyof Functions]: (
    ...args: ArgumentsOf<Functions[Name]>
  ) => Promise<ResultOf<Functions[Name]>>;
};

/** Queries as their watchers see them: without the state, and with a sequence of answers. */
export type ReplicatedWatches<Queries> = {
  readonly [Name in keyof Queries]: (
    ...args: ArgumentsOf<Queries[Name]>
  ) => AsyncGenerator<ResultOf<Queries[Name]>, void>;
};

/** What a server of remote clients needs of a definition. */
export interface Servable {
  readonly definition: Definition;
  readonly clock: Platform["clock"];
  callerOf(replica: ReplicatedReplica): Caller;
}

/** What has happened to the state of a replica. */
export type StateChange<Commands> =
  /**
   * Anything may be different: this is the first call, a snapshot has replaced the state, another version
   * of the program has added fields, or an instance has joined its group again.
   */
  | { readonly kind: "restored" }
  | {
      readonly [Name in keyof Commands]: {
        readonly kind: "applied";
        readonly index: LogIndex;
        readonly command: Name;
        readonly args: ArgumentsOf<Commands[Name]>;
        readonly result: ResultOf<Commands[Name]>;
        /**
         * The paths that the command has written or deleted, each as the keys through which the
         * command reached it. An array has a single path if the command has removed or shifted
         * items, or has overwritten more than 65,536.
         */
        readonly paths: readonly StatePath[];
      };
    }[keyof Commands];

/** The calls that every definition offers, wherever its state is. */
export interface Callable<Commands, Queries> {
  /**
   * Returns the commands and queries as functions that call `replica`.
   *
   * A command takes effect at most once, and is repeated across changes of leader until its
   * timeout, by default 5 seconds. It rejects with the error that it has thrown, or with a
   * `RaftError` as a session does. `options` apply to each call, except that the options for reads
   * apply only to queries, and `ifTerm` only to commands.
   *
   * A longer `callTimeoutMs` of the replica raises the default timeout. A replica can have 1,024 commands
   * without a key in progress, and refuses more as `busy`.
   */
  on(
    replica: ReplicatedReplica,
    options?: ReadOptions &
      TermOption & {
        /**
         * A key of 1 to 64 bytes for one call of a command. If any replica repeats that call with the same
         * key and arguments, it gets the first result or error. `proposeOnce` has the limits and the
         * errors: a command whose key has been forgotten is applied again. Call `on` anew for each key. In
         * a repetition, objects must have their properties in the same order, and no time or random id may
         * come from the default of a schema.
         *
         * @default none, so each call is a new command
         */
        readonly idempotencyKey?: Uint8Array | string | undefined;
        /**
         * Whether a command that some member lacks waits until every member has it, instead of rejecting with
         * `unsupported_version`. That suits a migration which each process calls at its start. The default
         * timeout is then an hour.
         *
         * @default false
         */
        readonly waitsForDeploy?: boolean | undefined;
      },
  ): ReplicatedCalls<Commands & Queries>;

  /**
   * Returns the queries as live queries on `replica`. A loop over one gets the present answer, as from a
   * linearizable read, and then each answer that differs. It may skip answers, but always reaches the latest, and
   * goes back only if a backup is restored. On a host, it also works without a copy of the group.
   *
   * The loop ends when `signal` aborts. It throws what the query throws, `closed` or `removed` when the replica
   * ends, and `unavailable` if the first answer takes longer than `timeoutMs`. Later, it waits for a leader for as
   * long as that takes. Equal queries share their work, and all of them together take about a twentieth of the
   * replica's time.
   */
  watch(replica: ReplicatedReplica, options?: CallOptions): ReplicatedWatches<Queries>;

  /** @internal */
  readonly servable: Servable;
}

/** The definition of typed state, as far as it needs no HTTP. */
export interface Replicated<State, Commands, Queries>
  extends StateMachineMaker<ReplicatedQuery, unknown>, Callable<Commands, Queries> {
  /**
   * Calls `listener` once with `restored`, and then, in order, for every command that `replica`
   * applies without an error. Resolves with a function that removes the listener.
   *
   * `state` is valid only until the listener returns. The listener runs between two commands, and a
   * promise that it returns is not awaited. An error that it throws becomes a warning of the process.
   *
   * With a replica of a `Host`, the group must have a copy on that host, or this call rejects with
   * `invalid_argument`. If the copy moves away, the process gets a warning. When a copy is back,
   * `listener` is called with `restored`.
   */
  onApplied(
    replica: ReplicatedReplica,
    listener: (change: StateChange<Commands>, state: State) => unknown,
  ): Promise<() => void>;

  /**
   * Functions that describe calls instead of making them, for the `workload` of `simulateApp`. The
   * arguments are not checked against the schemas.
   *
   * Give `simulateApp` the `newStateMachine` of this definition as its `stateMachine`, and a `workload`
   * that returns such calls. The simulator calls `stateMachine` whenever a replica starts, so that
   * function can return different versions. In that case, pass the newest version as `model`. The
   * repository has an introduction in `examples/simulate-your-app`.
   */
  readonly calls: {
    readonly [Name in keyof (Commands & Queries)]: (
      ...args: ArgumentsOf<(Commands & Queries)[Name]>
    ) => Name extends keyof Commands
      ? { readonly kind: "write"; readonly command: Uint8Array }
      : { readonly kind: "read"; readonly query: ReplicatedQuery };
  };
}

/** Typed state for `platform`. Throws `invalid_options`. */
export function replicatedOn<State extends object, Commands, Queries>(
  platform: Platform,
  options: ReplicatedOptions<State, Commands, Queries>,
): Replicated<State, Commands, Queries> {
  return replicatedWith(ownFormats, platform, options);
}

/** Creates typed state as `replicatedOn` does, for a version of Quorate that has `formats`. */
export function replicatedWith<State extends object, Commands, Queries>(
  formats: Formats,
  platform: Platform,
  options: ReplicatedOptions<State, Commands, Queries>,
): Replicated<State, Commands, Queries> {
  const definition = definitionOf(options, platform.isDevelopment);
  const replicated: Replicated<State, Commands, Queries> = {
    newStateMachine(clock) {
      const pause = (): Promise<void> =>
        new Promise((resolve) => (clock === undefined ? resolve() : clock.defer(resolve)));
      const machine = new TypedMachine(definition, platform, pause, formats);
      return withRegistry(exactlyOnce(machine), machine.registry);
    },
    ...callsOf<Commands, Queries>(definition, platform, formats),
    async onApplied(replica, listener) {
      if (typeof listener !== "function") {
        throw new RaftError("invalid_argument", "onApplied takes a replica and a function");
      }
      return listen(checked(replica), platform, typed(inCurrentContext(platform.clock, listener)));
    },
    calls: typed(
      methods(namesOf(definition), (name, given) => {
        const args = ownArguments(name, given);
        if (!definition.commands.has(name)) {
          return { kind: "read", query: { kind: "query", name, args } };
        }
        return {
          kind: "write",
          command: encodeTypedCommand({ name, args, fields: definition.initial }),
        };
      }),
    ),
  };
  makersKeepingNoCommands.add(replicated.newStateMachine);
  return replicated;
}

/** The calls of `definition`. */
export function callsOf<Commands, Queries>(
  definition: Definition,
  platform: Platform,
  formats: Formats,
): Callable<Commands, Queries> {
  const callers = new WeakMap<ReplicatedReplica, Caller>();
  const callerOf = (view: ReplicatedReplica): Caller => {
    const replica = innerOf(view).target?.() ?? view;
    const caller = callers.get(replica) ?? new Caller(definition, replica, platform.clock, formats);
    callers.set(replica, caller);
    return caller;
  };
  const names = namesOf(definition);
  return {
    on(replica, options = {}) {
      checked(replica);
      return typed(
        methods(names, (name, args) => {
          const kind = definition.commands.has(name) ? "command" : "query";
          const call = callerOf(replica)[kind](name, args, options);
          return innerOf(replica).simulated?.attend(call) ?? call;
        }),
      );
    },
    watch(replica, options = {}) {
      checked(replica);
      const queries = [...definition.queries.keys()];
      return typed(methods(queries, (name, args) => callerOf(replica).watch(name, args, options)));
    },
    servable: { definition, clock: platform.clock, callerOf },
  };
}

function namesOf({ commands, queries }: Definition): readonly string[] {
  return [...commands.keys(), ...queries.keys()];
}

function methods(
  names: readonly string[],
  call: (name: string, args: unknown[]) => unknown,
): object {
  return Object.fromEntries(names.map((name) => [name, (...args: unknown[]) => call(name, args)]));
}

function checked(replica: ReplicatedReplica): ReplicatedReplica {
  if (typeof replica?.propose === "function") return replica;
  throw new RaftError("invalid_argument", "this needs a replica: await startReplica(…) first");
}

function typed<T>(value: unknown): T {
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- types do not pass through the log
  return value as T;
}
