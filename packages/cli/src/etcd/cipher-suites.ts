import { getCiphers } from "node:tls";
import { shown } from "@quorate/core";
import { unusable } from "./raw-settings.ts";
import type { Values } from "./values.ts";

const cipherNames =
  /(?:AES_(?:128|256)_(?:CBC|GCM)|3DES_EDE_CBC|RC4_128)_SHA(?:256|384)?|CHACHA20_POLY1305(?:_SHA256)?/;
const suiteOfTls12 = new RegExp(
  `^TLS_(?:RSA|(ECDHE_RSA|ECDHE_ECDSA))_WITH_(${cipherNames.source})$`,
);
const suitesOfTls13 = [
  "TLS_AES_256_GCM_SHA384",
  "TLS_CHACHA20_POLY1305_SHA256",
  "TLS_AES_128_GCM_SHA256",
];

/**
 * `--cipher-suites` as a list for OpenSSL, without those that it has retired. As in etcd, all suites of
 * TLS 1.3 stay on. Throws `CommandError`.
 */
export function cipherListOf(values: Values): string | undefined {
  const suites = values.list("cipher-suites");
  if (suites === undefined) return undefined;
  const known = new Set(getCiphers());
  const ciphers = suites
    .filter((suite) => !suitesOfTls13.includes(suite))
    .map(opensslNameOf)
    .filter((name) => known.has(name.toLowerCase()));
  return [...suitesOfTls13, ...ciphers].join(":");
}

function opensslNameOf(suite: string): string {
  const [, exchange, cipher] = suiteOfTls12.exec(suite) ?? [];
  if (cipher === undefined) {
    throw unusable(
      `--cipher-suites: ${shown(suite)} is unknown: give names such as TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256`,
    );
  }
  const short = cipher.replace("AES_", "AES").replace("_CBC", "").replace("1305_SHA256", "1305");
  return (exchange === undefined ? short : `${exchange}_${short}`).replaceAll("_", "-");
}
