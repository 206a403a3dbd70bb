/**
 * `fetch` on a connection that is closed afterwards. A server of Node.js that has been blocked or starved for
 * longer than its keep-alive timeout resets its open connections, even those on which a request is waiting.
 */
export function fetchFresh(url: string | URL, init: RequestInit = {}): Promise<Response> {
  const headers = new Headers(init.headers);
  headers.set("connection", "close");
  return fetch(url, { ...init, headers });
}

/** Whether `fetch` has failed because nothing listens, so that its request had no effect. */
export function isRefused(error: unknown): boolean {
  return error instanceof Error && String(error.cause).includes("ECONNREFUSED");
}
