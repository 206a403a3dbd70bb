// A session store for `express-session`. docs/guides/recipes.md says what it guarantees.
//
// - Wait for `save` or `destroy` before you answer a login or a logout. Otherwise the browser may
//   get its status before the write has finished.
// - Set `resave: false`. A slow request that only reads its session then undoes neither a logout
//   nor another request's change, because `expire` keeps the stored value and creates no key.
// - A session ends `maxAge` after its last request. Just after an outage or an election, an overdue
//   session can still be returned. For a strict limit, also keep a deadline in the session.
// - If a request changes only `cookie.maxAge` or `cookie.expires`, call `request.session.save`,
//   because `express-session` does not count that as a change.
// - Every request with a session costs a read and a write, so serve static files before this
//   middleware.
// - Sessions take memory in every instance, and are never evicted. Keep them small, keep
//   `saveUninitialized: false`, and put a rate limit on the routes that create them.
// - To log everybody out, as after a restore, call `store.delete({ prefix: "sessions/" })`.
import { callbackify } from "node:util";
import session, { type SessionData } from "express-session";
import type { Store } from "quorate";

const DAY_MS = 24 * 3_600_000; // for a cookie that lasts until the browser is closed
const keyOf = (id: string) => `sessions/${id}`;
// `touch` does not rewrite the value, so the stored `cookie.expires` may be in the past.
// Despite its type, `originalMaxAge` is `false` after `cookie.expires = false`.
const ttlOf = ({ cookie: { originalMaxAge } }: SessionData) =>
  typeof originalMaxAge === "number" ? Math.max(1, Math.ceil(originalMaxAge)) : DAY_MS;

type Done = (error: unknown) => void;
const logFailure: Done = (error) => {
  if (error) console.error("a session was not updated:", error);
};

export class SessionStore extends session.Store {
  readonly #store: Store;

  constructor(store: Store) {
    super();
    this.#store = store;
  }

  override get(id: string, done: (error: unknown, data?: SessionData) => void) {
    callbackify(async () => (await this.#store.get<SessionData>(keyOf(id)))?.value)(done);
  }

  override set(id: string, data: SessionData, done = logFailure) {
    callbackify(() => this.#store.put(keyOf(id), data, { ttlMs: ttlOf(data) }))(done);
  }

  override touch(id: string, data: SessionData, done = logFailure) {
    callbackify(() => this.#store.expire(keyOf(id), ttlOf(data)))(done);
  }

  override destroy(id: string, done = logFailure) {
    callbackify(() => this.#store.delete(keyOf(id)))(done);
  }
}
