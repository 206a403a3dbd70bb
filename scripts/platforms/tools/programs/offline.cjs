// Loaded into every tool. `next dev` would ask a registry for its latest version, and has no switch for that.
const { fetch } = globalThis;
globalThis.fetch = (request, options) => {
  const { hostname } = new URL(request.url ?? request);
  if (["127.0.0.1", "localhost", ""].includes(hostname)) return fetch(request, options);
  return Promise.reject(new TypeError(`a test may not fetch from ${hostname}`));
};
