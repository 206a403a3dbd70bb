import { randomBytes } from "node:crypto";
import type { IncomingHttpHeaders } from "node:http";
import { ApiError } from "@quorate/client";
import { apiErrorOf, idempotencyOf, type SentCall, sessionTtlMs } from "@quorate/client/internal";
import { hasCode, RaftError, shown } from "@quorate/core";
import { type CallOptions, defaultCallTimeoutMs, innerOf, refuse, Scope } from "@quorate/runtime";
import {
  argumentsOf,
  type Caller,
  type LiveAnswer,
  type LiveProgress,
  type ReplicatedReplica,
  type Servable,
} from "@quorate/typed";
import { hasSeal, ownKeyOf, sealWith } from "../http/own-writes.ts";
import { undecided } from "../mount/serving.ts";
import type { HiddenErrors } from "./hidden-errors.ts";
import type { HandlerOptions, HandlerSource } from "./options.ts";
import { decodeArguments } from "./values.ts";

const unreadable = new TypeError(
  "the arguments of this call are invalid, so access cannot read them",
);
/** What `access` gets in place of invalid arguments. Any use of it throws, so `access` cannot judge by them. */
const invalidArguments: readonly unknown[] = new Proxy(
  [],
  new Proxy(
    {},
    {
      get(): never {
        throw unreadable;
      },
    },
  ),
);

/** What `access` is told about a call. */
export interface UntypedCall {
  readonly kind: "command" | "query";
  readonly name: string;
  readonly args: readonly unknown[];
  readonly group: string;
}

/** A call as it has arrived. */
export interface Asked extends CallOptions {
  /** As the framework has it. */
  readonly request: unknown;
  readonly call: SentCall;
  readonly group: string;
  /** The replicas that earlier calls of the same request have found, by the name of their group. */
  readonly found: Map<string, Promise<ReplicatedReplica>>;
}

/** A call whose arguments are valid, and that the application has allowed. */
export interface Admitted extends UntypedCall {
  readonly identity: string;
  readonly caller: Caller;
  readonly scope: Scope;
}

/** What a handler serves, and how. */
export interface Served {
  /** The result of `replicated`. */
  readonly replicated: { readonly servable: Servable };
  readonly source: HandlerSource;
  readonly options: HandlerOptions<UntypedCall>;
}

/**
 * Carries out the calls of remote clients, and trusts nothing that they send. The log gets only what this class
 * has encoded from the output of a schema. A session is used only with its seal, which proves that the same
 * identity has opened it.
 */
export class RemoteCalls {
  readonly #served: Served;
  readonly #hidden: HiddenErrors;

  constructor(served: Served, hidden: HiddenErrors) {
    this.#served = served;
    this.#hidden = hidden;
  }

  /** Rejects with an `ApiError`, whose outcome is "not-applied". */
  async admit(asked: Asked): Promise<Admitted> {
    const { definition, clock } = this.#served.replicated.servable;
    const { name } = asked.call;
    try {
      const scope = Scope.ofCall(clock, asked, defaultCallTimeoutMs);
      const kind = definition.commands.has(name) ? "command" : "query";
      const given = decodeArguments(asked.call);
      this.#checkCallable(name, given);
      const call = { kind, name, args: invalidArguments, group: asked.group } as const;
      this.#checkGroupName(asked.group);
      const args = await Promise.try(argumentsOf, definition, name, given, scope).catch(
        async (error: unknown) => {
          // What a schema says may be private, such as which names are taken.
          await scope.wait("access", this.#identityOf(asked.request, call));
          throw error;
        },
      );
      const identity = await scope.wait(
        "access",
        this.#identityOf(asked.request, { ...call, args }),
      );
      const finding = asked.found.getOrInsertComputed(asked.group, (group) =>
        this.#find(group, scope),
      );
      const caller = this.#served.replicated.servable.callerOf(
        await scope.wait("the group", finding),
      );
      await caller.steps.before(scope);
      return { ...call, args, identity, caller, scope };
    } catch (error) {
      if (!hasCode(error, "group_not_found")) throw apiErrorOf(error, "read");
      throw new ApiError("group_not_found", `there is no group ${shown(asked.group)}`, {
        status: 404,
      });
    }
  }

  /** Resolves with the encoded result. `headers` may identify a command. A query first waits for `announce`. */
  async run(
    call: Admitted,
    headers: IncomingHttpHeaders,
    announce?: () => Promise<void>,
  ): Promise<Uint8Array> {
    const { name, args, identity, caller, scope } = call;
    const given = idempotencyOf(headers);
    const place = given?.kind === "command" ? given : undefined;
    if (call.kind === "query" && place !== undefined) throw needsNoSession();
    if (call.kind === "query") {
      return this.#hidden.resultFor(name, await caller.answer(name, args, scope, announce));
    }
    if (place !== undefined) await this.#checkSeal(call, place.session, headers);
    const key = given?.kind === "once" ? ownKeyOf(identity, given.key) : undefined;
    const { result } = await caller.propose(name, args, { key, place, isRemote: true }, scope);
    return this.#hidden.resultFor(name, result);
  }

  /** Opens a session for the identity of `call`. */
  async openSession(call: Admitted): Promise<{ session: number; seal: string }> {
    if (call.kind !== "command") throw needsNoSession();
    const secret = await secretFor(call);
    const session = await call.caller.openSession(sessionTtlMs, call.scope);
    return { session, seal: sealWith(secret, session, call.identity) };
  }

  /** Follows the results of a query, for as long as the replica has a leader. */
  async *follow(
    { kind, name, args, caller, scope }: Admitted,
    progress: LiveProgress | undefined,
  ): AsyncIterable<LiveAnswer> {
    if (kind !== "query") {
      throw new ApiError(
        "invalid_argument",
        `${name} is a command, and only a query can be watched`,
      );
    }
    const options = { ...scope.left, needsLeader: true, progress };
    for await (const answer of caller.follow(name, args, options)) {
      yield { ...answer, bytes: this.#hidden.resultFor(name, answer.bytes) };
    }
  }

  /** Only a handler with `allowsGroup` serves many groups. */
  #checkGroupName(group: string): void {
    if ((group === "") === (this.#served.options.allowsGroup === undefined)) return;
    const remedy = group === "" ? "many groups, so name a group" : "one replica, so name no group";
    throw new ApiError("invalid_argument", `this handler serves ${remedy}`);
  }

  #checkCallable(name: string, args: readonly unknown[]): void {
    const { schemas, migrations } = this.#served.replicated.servable.definition;
    const count = schemas.get(name)?.length;
    if (count === undefined) {
      const remedy = "give it an entry in schemas, which is [] if it has no arguments";
      throw new ApiError(
        "unsupported_version",
        `this server has no function ${shown(name)} for clients: ${remedy}`,
      );
    }
    if (migrations.has(name) && this.#served.options.allowsMigrations !== true) {
      throw new ApiError("permission_denied", `${name} is a migration, which clients may not call`);
    }
    if (args.length > count) {
      throw new ApiError(
        "invalid_argument",
        `${name} has schemas for ${count} arguments: got ${args.length}`,
      );
    }
  }

  async #identityOf(request: unknown, call: UntypedCall): Promise<string> {
    const { access, allowsGroup } = this.#served.options;
    try {
      const identity: unknown = await access(request, call);
      if (typeof identity === "string" && identity !== "" && identity.isWellFormed()) {
        const isAllowed: unknown =
          allowsGroup === undefined || (await allowsGroup(identity, call.group));
        if (isAllowed === true) return identity;
        if (isAllowed) refuse(`allowsGroup must return true or false: got ${shown(isAllowed)}`);
      } else if (identity) {
        refuse(
          `access must return the identity of the caller as a string, or undefined: got ${shown(identity)}`,
        );
      }
    } catch (cause) {
      // That is how an application limits the rate of calls.
      if (hasCode(cause, "busy")) throw cause;
      if (cause !== unreadable) throw undecided(cause);
    }
    throw new ApiError(
      "permission_denied",
      `the application does not allow this call of ${call.name}`,
    );
  }

  async #find(group: string, scope: Scope): Promise<ReplicatedReplica> {
    const { source, replicated } = this.#served;
    if (typeof source === "function") return source(group);
    if ("propose" in source) return source;
    const replica = await source.replica(group, scope.left);
    // The functions of another definition would get arguments that their own schemas have not seen.
    if (innerOf(replica).givenMachine === replicated) return replica;
    throw new RaftError("group_not_found", "the group has another state machine");
  }

  async #checkSeal(call: Admitted, session: number, headers: IncomingHttpHeaders): Promise<void> {
    const fits = (secret: Uint8Array | undefined): boolean =>
      secret !== undefined && hasSeal(headers, sealWith(secret, session, call.identity));
    if (fits(call.caller.knownSecret) || fits(await secretFor(call))) return;
    throw new ApiError("session_expired", "the session is not one of this identity: open another");
  }
}

function secretFor({ caller, scope }: Admitted): Promise<Uint8Array> {
  return caller
    .readSecret(() => randomBytes(32), scope)
    .catch((error: unknown) => {
      throw apiErrorOf(error, "read");
    });
}

function needsNoSession(): ApiError {
  return new ApiError("invalid_argument", "a query needs no session");
}
