// A session store for `express-session`. docs/guides/recipes.md says what it guarantees.
//
// - Wait for `save` or `destroy` before you answer a login or a logout. Otherwise the browser may
//   get its status before the write has finished.
// - Set `resave: false`. A slow request that only reads its session then does not undo another
//   request's change, because `expire` keeps the stored value.
// - A session ends `maxAge` after its last request. Just after an outage or an election, an overdue
//   session can still be returned. For a strict limit, also keep a deadline in the session.
// - If a request changes only `cookie.maxAge` or `cookie.expires`, call `request.session.save`,
//   because `express-session` does not count that as a change.
// - Every request with a session costs a read and a write, so serve static files before this
//   middleware.
// - Sessions take memory in every instance, and are never evicted. Keep them small, keep
//   `saveUninitialized: false`, and put a rate limit on the routes that create them.
// - To log everybody out, as after a restore, call `store.delete({ prefix: "sessions/" })`.
import { createHash } from "node:crypto";
import { callbackify } from "node:util";
import session, { type SessionData } from "express-session";
import type { Store } from "quorate";

const DAY_MS = 24 * 3_600_000; // for a cookie that lasts until the browser is closed
// Keys appear in URLs, and so in traces and the logs of proxies. A hash lets nobody log in.
const keyOf = (id: string) => `sessions/${createHash("sha256").update(id).digest("hex")}`;
// `touch` does not rewrite the value, so the stored `cookie.expires` may be in the past.
// Despite its type, `originalMaxAge` is `false` after `cookie.expires = false`.
const ttlOf = ({ cookie: { originalMaxAge } }: SessionData) =>
  typeof originalMaxAge === "number" ? Math.max(1, Math.ceil(originalMaxAge)) : DAY_MS;

class SessionEnded extends Error {}

type Done = (error: unknown) => void;
const logFailure: Done = (error) => {
  if (error) console.error("a session was not updated:", error);
};

export class SessionStore extends session.Store {
  readonly #store: Store;
  /** The sessions of current requests that were loaded from the store, or saved there. */
  readonly #stored = new WeakSet<SessionData>();

  constructor(store: Store) {
    super();
    this.#store = store;
  }

  override get(id: string, done: (error: unknown, data?: SessionData) => void) {
    callbackify(async () => (await this.#store.get<SessionData>(keyOf(id)))?.value)(done);
  }

  override createSession(...loaded: Parameters<session.Store["createSession"]>) {
    const data = super.createSession(...loaded);
    this.#stored.add(data);
    return data;
  }

  override set(id: string, data: SessionData, done = logFailure) {
    callbackify(() => this.#save(keyOf(id), data))(done);
  }

  override touch(id: string, data: SessionData, done = logFailure) {
    callbackify(() => this.#store.expire(keyOf(id), ttlOf(data)))(done);
  }

  override destroy(id: string, done = logFailure) {
    callbackify(() => this.#store.delete(keyOf(id)))(done);
  }

  /** Only a new session creates its key, so a slow request cannot undo a logout. */
  async #save(key: string, data: SessionData) {
    const options = { ttlMs: ttlOf(data) };
    if (!this.#stored.has(data)) {
      await this.#store.put(key, data, options);
      this.#stored.add(data);
      return;
    }
    const replace = (old: unknown) => {
      if (old === undefined) throw new SessionEnded();
      return data;
    };
    await this.#store.update(key, replace, options).catch((error: unknown) => {
      if (!(error instanceof SessionEnded)) throw error;
    });
  }
}
