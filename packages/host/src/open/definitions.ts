import { ignoreError, RaftError, shown } from "@quorate/core";
import {
  checkGiven,
  type Context,
  currentContext,
  type GivenMachine,
  isSingle,
  refuse,
  type ReplicaOptions,
  validateWithoutNetwork,
} from "@quorate/runtime";
import type { GroupLimits, GroupMachine, GroupOptions } from "../api/host.ts";
import type { OpenHostOptions } from "../api/options.ts";
import type { Definition } from "../copies/hosted-group.ts";
import { copyDefaults } from "../copies/memory.ts";
import { checkObject } from "../catalog/specs.ts";

/** The options of a call, or of a host, that are no limits of a replica. */
const notLimits: ReadonlySet<string> = new Set([
  "stateMachine",
  "create",
  "count",
  "copies",
  "hosts",
  "signal",
  "timeoutMs",
  "companion",
  "address",
  "addresses",
  "tickMs",
]);

/** Completes and checks what a program says about its groups, wherever their copies will be. */
export class Definitions {
  readonly #options: OpenHostOptions;
  /** The context of the call that gave the option `groups`. */
  readonly #context: Context;
  /** The options of some replica, beside which limits can be checked. */
  readonly #example: Omit<ReplicaOptions<undefined, undefined>, "network">;

  /** Throws `invalid_options` for the option `limits`. */
  constructor(
    options: OpenHostOptions,
    example: Omit<ReplicaOptions<undefined, undefined>, "network">,
  ) {
    this.#options = options;
    this.#context = currentContext(options.clock);
    this.#example = example;
    this.#limitsOf({});
  }

  /**
   * The definition for a call that asks for `name`. If the call has no state machine, that is the one which is
   * `known` on this host, or else that of the option `groups`. Throws `invalid_options`, `group_not_found`, or
   * the error that `groups` throws.
   */
  ofCall<Query, Answer>(
    name: string,
    options: GroupOptions<Query, Answer>,
    {
      isShards,
      create,
      known,
    }: { isShards: boolean; create: boolean; known?: Definition | undefined },
  ): Definition {
    const { stateMachine } = options;
    const caller = isShards ? "host.shards" : "host.replica";
    this.#options.onGroupOptions?.(caller, options);
    if (stateMachine !== undefined) return this.#of({ ...options, stateMachine }, isShards);
    const definition = known ?? this.named(name, isShards);
    if (definition !== undefined) return definition;
    if (this.#options.groups === undefined) {
      refuse(`${caller} needs a stateMachine, unless the host has the option groups`);
    }
    const reason = `the option groups gives no state machine for ${shown(name)}`;
    throw new RaftError(create ? "invalid_options" : "group_not_found", reason);
  }

  /** Checks and completes the options of a group. Throws `invalid_options` if one is wrong. */
  #of<Query, Answer>(
    options: GroupLimits & { readonly stateMachine: GroupMachine<Query, Answer> },
    isShards: boolean,
  ): Definition {
    const stateMachine: GivenMachine<unknown, unknown> = options.stateMachine;
    checkGiven(stateMachine);
    if (isShards && isSingle(stateMachine)) {
      refuse(
        "each shard needs a state machine of its own: as stateMachine, give a function that makes one",
      );
    }
    const context = currentContext(this.#options.clock);
    return { stateMachine, limits: this.#limitsOf(options), context };
  }

  /**
   * Returns what the option `groups` says about `name`. Throws `invalid_options`, or the error that
   * `groups` throws.
   */
  named(name: string, isShards: boolean): Definition | undefined {
    return this.#context(() => {
      const options = this.#options.groups?.(name);
      if (options === undefined) return undefined;
      checkObject(options);
      this.#options.onGroupOptions?.("the result of groups", options);
      return this.#of(options, isShards);
    });
  }

  /**
   * The limits that this host's options give to the group `name`. Undefined if the option `groups` fails.
   */
  limitsNamed(name: string, isShards: boolean): GroupLimits | undefined {
    try {
      return this.named(name, isShards)?.limits ?? this.#limitsOf({});
    } catch (error) {
      ignoreError(error);
      return undefined;
    }
  }

  #limitsOf(own: GroupLimits): GroupLimits {
    const { limits: shared = {}, memoryBytesMax } = this.#options;
    const given = [...Object.entries(shared), ...Object.entries(own)].filter(
      ([key, value]) => value !== undefined && !notLimits.has(key),
    );
    const raft = { ...shared.raft, ...own.raft };
    const limits: GroupLimits = {
      ...copyDefaults,
      memoryBytesMax,
      ...Object.fromEntries(given),
      raft,
    };
    validateWithoutNetwork({ ...this.#example, ...limits });
    return limits;
  }
}
