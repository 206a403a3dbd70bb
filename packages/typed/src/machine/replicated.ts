import { type LogIndex, RaftError } from "@quorate/core";
import {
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
import { Caller, ownArguments, type ReplicatedReplica } from "./caller.ts";
import { encodeTypedCommand } from "./command.ts";
import {
  type ArgumentsOf,
  definitionOf,
  type Platform,
  type ReplicatedOptions,
  type ResultOf,
} from "./definition.ts";
import { type Formats, ownFormats } from "./format.ts";
import { listen } from "./listeners.ts";
import { type ReplicatedQuery, TypedMachine } from "./machine.ts";

/** Commands or queries as their callers see them: without the state, and with promises. */
export type ReplicatedCalls<Functions> = {
  readonly [Name in keyof Functions]: (
    ...args: ArgumentsOf<Functions[Name]>
  ) => Promise<ResultOf<Functions[Name]>>;
};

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

/**
 * The definition of typed state, as `replicated` returns it. It holds no state itself, so any
 * number of replicas can be started with it.
 *
 * If you wrap the result of `newStateMachine` in a state machine of your own, the group no longer checks
 * which members have a command. To replace only its `snapshots`, use `Object.assign`.
 */
export interface Replicated<State, Commands, Queries> extends StateMachineMaker<
  ReplicatedQuery,
  unknown
> {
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
      },
  ): ReplicatedCalls<Commands & Queries>;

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
  const callers = new WeakMap<ReplicatedReplica, Caller>();
  const callerOf = (replica: ReplicatedReplica): Caller => {
    const caller = callers.get(replica) ?? new Caller(definition, replica, platform.clock, formats);
    callers.set(replica, caller);
    return caller;
  };
  const names = [...definition.commands.keys(), ...definition.queries.keys()];
  const methods = (call: (name: string, args: unknown[]) => unknown): object =>
    Object.fromEntries(names.map((name) => [name, (...args: unknown[]) => call(name, args)]));
  const replicated: Replicated<State, Commands, Queries> = {
    newStateMachine(clock) {
      const pause = (): Promise<void> =>
        new Promise((resolve) => (clock === undefined ? resolve() : clock.defer(resolve)));
      const machine = new TypedMachine(definition, platform, pause, formats);
      return withRegistry(exactlyOnce(machine), machine.registry);
    },
    on(replica, callOptions = {}) {
      checked(replica);
      return typed(
        methods((name, args) => {
          const caller = callerOf(innerOf(replica).target?.() ?? replica);
          return caller[definition.commands.has(name) ? "command" : "query"](
            name,
            args,
            callOptions,
          );
        }),
      );
    },
    async onApplied(replica, listener) {
      if (typeof listener !== "function") {
        throw new RaftError("invalid_argument", "onApplied takes a replica and a function");
      }
      return listen(checked(replica), platform, typed(inCurrentContext(platform.clock, listener)));
    },
    calls: typed(
      methods((name, given) => {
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

function checked(replica: ReplicatedReplica): ReplicatedReplica {
  if (typeof replica?.propose === "function") return replica;
  throw new RaftError("invalid_argument", "this needs a replica: await startReplica(…) first");
}

function typed<T>(value: unknown): T {
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- types do not pass through the log
  return value as T;
}
