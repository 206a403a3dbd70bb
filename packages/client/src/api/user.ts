/** A user of the store. */
export interface ClientUser {
  readonly name: string;
  readonly password: string;
}

/** The user in `NAME:PASSWORD`, or in `NAME` with `password`; undefined if there is no password. */
export function userIn(text: string, password: string | undefined): ClientUser | undefined {
  const colon = text.indexOf(":");
  if (colon >= 0) return { name: text.slice(0, colon), password: text.slice(colon + 1) };
  return password === undefined ? undefined : { name: text, password };
}
