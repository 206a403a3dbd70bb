import type { IncomingMessage } from "node:http";
import { TLSSocket } from "node:tls";
import { commonNameOf } from "@quorate/node";
import type { ByteString } from "@quorate/store";

/** How a request says which of the store's users makes it. */
export type Login =
  | { readonly kind: "password"; readonly user: ByteString; readonly password: string }
  | { readonly kind: "token"; readonly token: string }
  | { readonly kind: "certificate"; readonly user: ByteString }
  | { readonly kind: "malformed" };

/**
 * The login in `x-quorate-login`; or else in `authorization`, unless that `isTaken` by the server's own
 * tokens; or else the common name of a trusted certificate. Undefined if there is none.
 */
export function loginOf({ headers, socket }: IncomingMessage, isTaken: boolean): Login | undefined {
  const text = headers["x-quorate-login"] ?? (isTaken ? undefined : headers.authorization);
  if (text !== undefined) return parseLogin(String(text));
  return socket instanceof TLSSocket && socket.authorized ? certified(socket) : undefined;
}

/** The login in the value of a header: `Basic` with a user and a password (RFC 7617), or `Bearer`. */
export function parseLogin(text: string): Login {
  const [, scheme = "", rest = ""] = /^(Basic|Bearer) +(\S+) *$/i.exec(text) ?? [];
  if (scheme.toLowerCase() === "bearer") return { kind: "token", token: rest };
  const pair = Buffer.from(rest, "base64");
  const colon = pair.indexOf(":");
  if (colon < 0) return { kind: "malformed" };
  const user = pair.toString("latin1", 0, colon);
  return { kind: "password", user, password: pair.toString("utf8", colon + 1) };
}

/** Reading a certificate takes longer than most requests. */
const certificates = new WeakMap<TLSSocket, Login | undefined>();

function certified(socket: TLSSocket): Login | undefined {
  if (certificates.has(socket)) return certificates.get(socket);
  const user = Buffer.from(commonNameOf(socket.getPeerCertificate()) ?? "").toString("latin1");
  certificates.set(socket, user === "" ? undefined : { kind: "certificate", user });
  return certificates.get(socket);
}
