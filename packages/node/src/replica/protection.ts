// How a fixed member, a witness or a host protects its port for peers.
import { checkFlag } from "@quorate/core";
import { parseAddress } from "../addresses/address.ts";
import { refuseExposure } from "../addresses/exposure.ts";
import { warnOfSetting } from "../system/variables.ts";
import type { PeerTlsOptions } from "../tls/peers.ts";
import { tlsOfSecrets } from "../tls/secret.ts";
import { secretsIn } from "../tls/secret-text.ts";
import type { StartOptions } from "./options.ts";
import { ownAddressIn, validateCluster } from "./validate.ts";

/** The options that decide how the port is protected. */
export type Protection = Pick<StartOptions<never, unknown>, "secret" | "tls" | "insecure">;
type Place = Pick<StartOptions<never, unknown>, "id" | "cluster" | "listen">;

/**
 * Reads the secrets that a fixed member uses, if it uses any. Throws `invalid_options`.
 *
 * Certificates and `insecure` override a secret, with a warning. Fixed members up to 0.9.0 ignore their
 * secret, and a member that began to use it could not talk to them.
 */
export function memberSecretsOf({
  secret,
  tls,
  insecure = false,
}: Protection): readonly string[] | undefined {
  checkFlag("insecure", insecure);
  if (secret === undefined) return undefined;
  if (tls === undefined && !insecure) return secretsIn(secret);
  const [other, result] =
    tls === undefined
      ? ["the setting insecure", ", so its port for peers is not protected"]
      : ["the certificates for peers", ""];
  warnOfSetting(
    `this fixed member or host ignores its secret in favour of ${other}${result}. To use the ` +
      `secret, remove ${other}, and restart all members together`,
  );
  return undefined;
}

/**
 * Returns the credentials of a fixed member for its peers, or undefined if it needs none. Throws
 * `invalid_options`, also if the member would open an unprotected port to other machines.
 */
export function memberTlsOf(options: Protection & Place): PeerTlsOptions | undefined {
  const secrets = memberSecretsOf(options);
  if (secrets !== undefined) return tlsOfSecrets(secrets);
  const { id, cluster, listen, tls, insecure } = options;
  if (tls !== undefined || insecure === true) return tls;
  refuseExposure({
    host: parseAddress(listen ?? ownAddressIn(validateCluster(cluster), id)).host,
    callers: "peers",
    protection:
      "add secret: process.env.QUORATE_SECRET on all members, and set that variable to one output of " +
      '"npx --no-install quorate secret", or add certificates as tls',
    override: "insecure: true",
  });
  return undefined;
}
