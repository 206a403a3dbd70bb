import type { IncomingMessage } from "node:http";
import { ApiError } from "@quorate/client";
import { RaftError } from "@quorate/core";
import { Logins } from "@quorate/node";
import type { AbortSignalLike, CallOptions } from "@quorate/runtime";
import {
  AccessError,
  type AccessRules,
  type Admin,
  anonymous,
  blankAdmin,
  type Caller,
  checkCaller,
  checkRoot,
  untilBumped,
} from "@quorate/store";
import { type Login, loginOf } from "./admission/login.ts";
import { type HttpAnswer, jsonAnswer } from "./answer.ts";
import { catchUp, type KvReplica } from "./kv-calls.ts";
import type { ServedStore } from "./served-store.ts";

/** How long a request may wait. */
export interface RequestOptions {
  readonly signal: AbortSignalLike;
  readonly timeoutMs: number;
}

/** A request, and what finds out who makes it. */
export interface Requester {
  readonly request: IncomingMessage;
  readonly users: HttpUsers;
}

/** How long the token of a login lasts without being used, in milliseconds. */
const tokenTtlMs = 3_600_000;
/** How long a request that has to work without a majority waits for one, in milliseconds. */
const majorityWaitMs = 1_000;
/** How long a request without a timeout waits for its login to be checked, in milliseconds. */
const loginWaitMs = 10_000;

/**
 * Finds out which user of the store makes a request. While this node knows of no control of access, everybody
 * is anonymous. If it is only behind, the store refuses the call all the same.
 */
export class HttpUsers {
  readonly #replica: KvReplica;
  readonly #store: ServedStore | undefined;
  readonly #logins: Logins | undefined;
  readonly #hasTokens: boolean;

  /** If the server `hasTokens` of its own, `authorization` is for these. */
  constructor(replica: KvReplica, store: ServedStore | undefined, hasTokens: boolean) {
    this.#replica = replica;
    this.#store = store;
    this.#logins = store && new Logins(store);
    this.#hasTokens = hasTokens;
  }

  /** The rules and notes as they have been applied here. */
  get admin(): Admin {
    return this.#store?.admin ?? blankAdmin;
  }

  get access(): AccessRules {
    return this.admin.access;
  }

  /** The caller. Rejects if access is controlled and it is no user. */
  user(request: IncomingMessage, options: CallOptions): Caller | Promise<Caller> {
    const { access } = this;
    const { authorization, "x-quorate-login": login } = request.headers;
    const mayHaveToken = login !== undefined || (authorization !== undefined && !this.#hasTokens);
    if (!access.isEnabled && !mayHaveToken) return anonymous;
    return this.#admit(request, options, checkCaller).catch(async (error: unknown) => {
      if (!isRefusal(error)) throw error;
      // The user or the password may be new.
      await this.catchUp(options);
      if (this.access === access) throw error;
      return this.#admit(request, options, checkCaller);
    });
  }

  /** Rejects unless the caller has the role root, by the rules that have been applied here. */
  async checkRoot(request: IncomingMessage, options: CallOptions): Promise<void> {
    await this.#admit(request, options, checkRoot);
  }

  /** The caller, who must pass `check` by the latest rules; and `options` with the time that is left. */
  async latest(
    request: IncomingMessage,
    options: CallOptions,
    check: typeof checkCaller,
  ): Promise<{ readonly caller: Caller; readonly left: CallOptions }> {
    if (this.#store === undefined) return { caller: anonymous, left: options };
    const beganAt = performance.now();
    await untilBumped(this.#store, options);
    await this.catchUp(options);
    const caller = await this.#admit(request, options, check);
    const { signal, timeoutMs } = options;
    const leftMs = timeoutMs && Math.max(1, Math.ceil(timeoutMs + beganAt - performance.now()));
    return { caller, left: { signal, timeoutMs: leftMs } };
  }

  /** The caller; anonymous if the login is not valid. */
  async anybody(request: IncomingMessage, options: CallOptions): Promise<Caller> {
    try {
      return await this.#admit(request, options, checkCaller);
    } catch (error) {
      if (isRefusal(error)) return anonymous;
      throw error;
    }
  }

  /** Resolves once this node has the latest rules. */
  async catchUp(options: CallOptions): Promise<void> {
    if (this.#store === undefined) return;
    await catchUp(this.#replica, options);
  }

  /**
   * Tries to catch up with the latest rules, for a request that has to work without a majority.
   * Gives up soon, and returns whether it has succeeded.
   */
  async tryToCatchUp({ signal }: CallOptions): Promise<boolean> {
    try {
      await this.catchUp({ signal, timeoutMs: majorityWaitMs });
      return true;
    } catch (error) {
      if (error instanceof RaftError) return false;
      throw error;
    }
  }

  /** Rejects unless the caller may have a file with the node's data, which needs the role root. */
  async permitCopy(request: IncomingMessage, options: CallOptions): Promise<void> {
    const isCurrent = await this.tryToCatchUp(options);
    await this.checkRoot(request, options);
    if (isCurrent || this.access.isEnabled) return;
    const { state, appliedIndex, commitIndex } = this.#replica.status();
    if (state !== "running" || appliedIndex >= commitIndex) return;
    const reason = "this node has entries to apply, which may restrict access: try again";
    throw new ApiError("unavailable", reason);
  }

  /** Answers with a token for the user whose password `request` presents. */
  async answerWithToken(request: IncomingMessage, options: RequestOptions): Promise<HttpAnswer> {
    if (!this.access.isEnabled) await this.catchUp(options);
    const caller = await this.user(request, options);
    if (this.#logins === undefined || caller.user === "") {
      throw new ApiError("not_found", "the store does not control access: no login is needed");
    }
    if (this.#loginOf(request)?.kind !== "password") throw refusal("a login needs a password");
    const access = await this.#logins.rulesToSign(options);
    checkCaller(access, caller);
    const token = this.#logins.tokenFor(access, caller.user, tokenTtlMs);
    return jsonAnswer(200, { token, ttlMs: tokenTtlMs });
  }

  /** The rules with which to seal a session of `caller`; undefined if it needs no seal. */
  async rulesToSeal(
    caller: Caller,
    { timeoutMs = loginWaitMs }: CallOptions,
  ): Promise<AccessRules | undefined> {
    return caller.user === "" ? undefined : this.#logins?.rulesToSign({ timeoutMs });
  }

  /** `error`, unless it is only because this node had ignored the login of `request`. */
  explain(request: IncomingMessage, error: ApiError): ApiError {
    const { cause } = error;
    const wasIgnored = cause instanceof AccessError && cause.flaw === "anonymous";
    if (!wasIgnored || this.#loginOf(request) === undefined) return error;
    const reason = "this node has only just learned that access is controlled: try again";
    return new ApiError("unavailable", reason);
  }

  #loginOf(request: IncomingMessage): Login | undefined {
    return loginOf(request, this.#hasTokens);
  }

  async #admit(
    request: IncomingMessage,
    { timeoutMs = loginWaitMs }: CallOptions,
    check: typeof checkCaller,
  ): Promise<Caller> {
    const caller = await this.#identify(this.#loginOf(request), { timeoutMs });
    check(this.access, caller);
    return caller;
  }

  async #identify(login: Login | undefined, wait: { timeoutMs: number }): Promise<Caller> {
    const { access } = this;
    const logins = this.#logins;
    if (login === undefined || logins === undefined) return anonymous;
    if (login.kind === "token") {
      const caller = await logins.withToken(login.token, wait);
      if (caller === undefined) throw refusal("the token is not valid, or no longer: log in again");
      return caller;
    }
    if (!access.isEnabled) return anonymous;
    if (login.kind === "certificate") return { user: login.user, since: 0 };
    if (login.kind === "malformed") throw refusal("a login must be Basic or Bearer");
    const caller = await logins.withPassword(access, login.user, login.password, wait);
    if (caller !== undefined) return caller;
    // A file of variables, or echo, adds such a character unseen.
    const hint = /\s$/.test(login.password) ? "; the password ends with a space or a line end" : "";
    throw refusal(`the user or the password is wrong${hint}`);
  }
}

function refusal(reason: string): ApiError {
  return new ApiError("unauthenticated", reason);
}

function isRefusal(error: unknown): boolean {
  return error instanceof AccessError || (error instanceof ApiError && error.status === 401);
}
