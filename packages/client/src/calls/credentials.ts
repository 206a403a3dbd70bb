import { validateHeaderValue } from "node:http";
import type { ClientUser } from "../api/user.ts";
import { type ClientTls, invalid } from "./tls.ts";

/** The credentials of a client, and whom it trusts. */
export interface ClientCredentials {
  /** The token to send with every request; undefined for none. */
  readonly token?: string | undefined;
  /**
   * The user to log in as, while the store has access control enabled.
   *
   * @default the common name of the client's certificate, if there is one
   */
  readonly user?: ClientUser | undefined;
  readonly tls?: ClientTls | undefined;
}

/** The value of `x-quorate-login` for `user`. Throws `invalid_argument`. */
export function loginHeader({ name, password }: ClientUser): string {
  if (typeof name !== "string" || !/^[^:]+$/.test(name) || typeof password !== "string") {
    throw invalid("a user needs a name without a colon, and a password");
  }
  return `Basic ${Buffer.from(`${name}:${password}`).toString("base64")}`;
}

/**
 * Throws `invalid_argument` for a token that no request could carry: it would look like a node that does not
 * answer.
 */
export function checkToken(token = ""): void {
  try {
    validateHeaderValue("authorization", token);
  } catch (cause) {
    throw invalid("the token has characters that no token may have", cause);
  }
}
