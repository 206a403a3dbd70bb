import type { Choices } from "./choices.ts";
import type { KvDraws } from "./draw-kv.ts";
import { type Message, textOf } from "./step.ts";

/** The name of a method, and a request for it. */
export type Request = readonly [method: string, request: Message];

/** Those in whose names calls are made. */
export const users: readonly string[] = ["root", "ann", "böb"];

const roles: readonly string[] = ["reader", "wrïter", "root"];
const oddNames: readonly string[] = ["", "nobody", "__proto__", "Root", " "];
const passwords: readonly string[] = ["secret", "gehëim"];

/** Draws the requests of the service Auth. */
export class AccessDraws {
  readonly #choices: Choices;
  readonly #kv: KvDraws;
  readonly #passwords = new Map<string, string>();
  /** The latest spans that roles were permitted. */
  #permitted: Message[] = [];
  /** For each role and first key, the ends that it was ever permitted. */
  readonly #ends = new Map<string, Set<string>>();

  constructor(choices: Choices, kv: KvDraws) {
    this.#choices = choices;
    this.#kv = kv;
  }

  /** What makes users with some permissions, and turns the control on. */
  opening(): Request[] {
    return [
      ...users.map((name): Request => ["UserAdd", { name, password: "secret" }]),
      ...roles.slice(0, 2).map((name): Request => ["RoleAdd", { name }]),
      ["UserGrantRole", { user: "root", role: "root" }],
      ["UserGrantRole", { user: "ann", role: "reader" }],
      ["UserGrantRole", { user: "ann", role: "wrïter" }],
      ["UserGrantRole", { user: "böb", role: "wrïter" }],
      ...Array.from({ length: 6 }, () => this.#permit()),
      ["AuthEnable", {}],
      ...users.map((name): Request => ["Authenticate", { name, password: "secret" }]),
    ];
  }

  /** With the right password, as far as answers have told. */
  login(name: string): Request {
    return ["Authenticate", { name, password: this.#passwords.get(name) ?? "secret" }];
  }

  any(): Request {
    const choices = this.#choices;
    const [name, role] = [this.#name(users), this.#name(roles)];
    const password = this.#kv.isOdd()
      ? choices.pick(["", "p".repeat(73)])
      : choices.pick(passwords);
    const options = choices.maybe(25, () => ({ no_password: choices.flag(60) }));
    const span =
      this.#permitted.length > 0 && choices.chance(70)
        ? choices.pick(this.#permitted)
        : this.#kv.span();
    return choices.weighted<Request>(
      [this.#kv.isControlled ? 1 : 12, () => ["AuthEnable", {}]],
      [1, () => ["AuthDisable", {}]],
      [3, () => ["AuthStatus", {}]],
      [8, () => this.login(name)],
      [2, () => ["Authenticate", { name, password }]],
      [5, () => ["UserAdd", { name, password, options }]],
      [3, () => ["UserGet", { name }]],
      [2, () => ["UserList", {}]],
      [1, () => ["UserDelete", { name }]],
      [2, () => ["UserChangePassword", { name, password }]],
      [6, () => ["UserGrantRole", { user: name, role }]],
      [2, () => ["UserRevokeRole", { name, role }]],
      [4, () => ["RoleAdd", { name: role }]],
      [4, () => ["RoleGet", { role }]],
      [2, () => ["RoleList", {}]],
      [1, () => ["RoleDelete", { role }]],
      [8, () => this.#permit()],
      [4, () => ["RoleRevokePermission", { role, ...span }]],
    );
  }

  /** Takes note of a request that has succeeded. */
  succeeded(method: string, request: Message): void {
    if (method === "AuthEnable" || method === "AuthDisable") {
      this.#kv.isControlled = method === "AuthEnable";
    }
    if (method === "UserAdd" || method === "UserChangePassword") {
      this.#passwords.set(textOf(request["name"]), textOf(request["password"]));
    }
  }

  #name(usual: readonly string[]): string {
    return this.#choices.pick(this.#kv.isOdd() ? oddNames : usual);
  }

  #permit(): Request {
    const span = this.#kv.span();
    this.#permitted = [span, ...this.#permitted.slice(0, 7)];
    const perm = {
      permType: this.#choices.chance(90) ? this.#choices.pick([0, 1, 2, 2]) : this.#kv.choice(3),
      ...span,
    };
    const name = this.#name(this.#choices.chance(90) ? roles.slice(0, 2) : roles);
    const request = { name, perm: this.#kv.isOdd() ? undefined : perm };
    return this.#mayBeDoubled(name, span)
      ? ["RoleGet", { role: name }]
      : ["RoleGrantPermission", request];
  }

  /** Whether etcd may keep an old permission for `span` beside a new one, which any answer could show. */
  #mayBeDoubled(role: string, span: Message): boolean {
    const start = JSON.stringify([role, textOf(span["key"])]);
    const ends = this.#ends.getOrInsert(start, new Set());
    const end = textOf(span["range_end"]);
    if (ends.has(end)) return ends.size > 1;
    ends.add(end);
    return false;
  }
}
