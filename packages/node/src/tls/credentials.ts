import { constants, createPrivateKey, type X509Certificate } from "node:crypto";
import tls from "node:tls";
import { messageOf, RaftError } from "@quorate/core";
import type { UsedCertificate } from "@quorate/runtime";
import { certificatesOf, type Pem, privateKeyOf } from "./pem.ts";
import { WatchedFiles } from "../system/watched-files.ts";
import { isFile } from "./secret-text.ts";
import { guardedListener } from "../system/warnings.ts";

/** Certificates or a key in PEM format: the text itself, or the file that contains it, which is watched. */
export type PemSource = string | Uint8Array | { readonly file: string };

/** The credentials of one side of TLS connections, and whom it trusts. */
export interface TlsSource {
  /** The certificate authorities to trust, one or several. By default, those of Node.js. */
  readonly ca?: PemSource | undefined;

  /** The certificate to present, followed by any intermediate certificates. */
  readonly cert: PemSource;

  /** The private key of the certificate, unencrypted. */
  readonly key: PemSource;

  /**
   * The oldest accepted version of TLS.
   *
   * @default "TLSv1.3"
   */
  readonly versionMin?: "TLSv1.2" | "TLSv1.3" | undefined;
}

/**
 * The result of a change to the files: either new connections use them, or they are broken and the old ones
 * stay in use.
 */
export type TlsChange =
  | { readonly kind: "reloaded"; readonly validTo: string }
  | { readonly kind: "kept"; readonly error: RaftError };

/** Usable credentials that belong together. */
interface KeyMaterial {
  readonly options: tls.SecureContextOptions;
  readonly context: tls.SecureContext;
  /** The certificate to present. */
  readonly certificate: X509Certificate;
  /** All that are in use, each once. */
  readonly used: readonly Omit<UsedCertificate, "use" | "leftMs">[];
}

/** How to check and watch credentials. */
export interface TlsCredentialsOptions {
  /** Throws if this side may not present the certificate. */
  readonly check?: (certificate: X509Certificate) => void;
  readonly onChange?: ((change: TlsChange) => void) | undefined;
  /**
   * How often to check the files for changes, in milliseconds, from 10 to 3,600,000.
   *
   * @default 1000
   */
  readonly checkMs?: number | undefined;
}

/**
 * The credentials of one side, ready for use, and reloaded when their files change. New connections
 * use the reloaded credentials; existing connections are not affected.
 */
export class TlsCredentials {
  readonly #files: WatchedFiles<KeyMaterial>;
  readonly #servers = new Set<tls.Server>();

  /**
   * Throws `invalid_options` if a certificate or the key is unreadable, is not PEM, is not valid
   * now, or does not match the others.
   */
  constructor(source: TlsSource, options: TlsCredentialsOptions = {}) {
    const { ca, cert, key, versionMin } = source;
    const paths = [ca, cert, key].flatMap((pem) => (isFile(pem) ? [pem.file] : []));
    const onChange = guardedListener(options.onChange);
    this.#files = new WatchedFiles({
      paths,
      parse: (contents) => {
        const rest = [...contents];
        // In the order of `paths`.
        const pemOf = (name: string, pem: PemSource): Pem =>
          isFile(pem) ? { name: pem.file, content: rest.shift() ?? "" } : { name, content: pem };
        const material = materialOf(
          {
            ca: ca === undefined ? undefined : certificatesOf(pemOf("ca", ca)),
            cert: certificatesOf(pemOf("cert", cert)),
            key: privateKeyOf(pemOf("key", key)),
          },
          versionMin,
        );
        options.check?.(material.certificate);
        return material;
      },
      onChange: ({ options: secure, certificate }) => {
        for (const server of this.#servers) server.setSecureContext(secure);
        onChange({ kind: "reloaded", validTo: certificate.validTo });
      },
      onFlaw: (error) => onChange({ kind: "kept", error }),
      checkMs: options.checkMs,
    });
  }

  /** The context for a new connection. */
  get context(): tls.SecureContext {
    return this.#files.value.context;
  }

  /** The options for a new server. */
  get options(): tls.SecureContextOptions {
    return this.#files.value.options;
  }

  /**
   * Lists the certificates in use, each labelled with `use`. Authorities are listed only if they
   * were given as `ca`.
   */
  certificates(use: UsedCertificate["use"]): readonly UsedCertificate[] {
    const now = Date.now();
    return this.#files.value.used.map((one) => {
      return { use, ...one, leftMs: Date.parse(one.validTo) - now };
    });
  }

  /** Watches the files from now on, until `close`. */
  start(): void {
    this.#files.start();
  }

  /** Makes `server` use the latest credentials, now and whenever they change, until it is closed. */
  follow(server: tls.Server): void {
    server.setSecureContext(this.options);
    this.#servers.add(server);
    server.once("close", () => this.#servers.delete(server));
  }

  /** Stops watching the files. Safe to call again. */
  close(): void {
    this.#files.close();
  }
}

function materialOf(
  pem: {
    readonly ca: readonly X509Certificate[] | undefined;
    readonly cert: readonly X509Certificate[];
    readonly key: string;
  },
  versionMin: TlsSource["versionMin"] = "TLSv1.3",
): KeyMaterial {
  const { key } = pem;
  const [ca, cert] = [pem.ca?.map(String), pem.cert.join("")];
  const [certificate, ...intermediates] = pem.cert;
  if (certificate === undefined) throw problem("cert holds no certificate");
  if (Date.parse(certificate.validTo) < Date.now()) {
    throw problem(`the certificate of ${certificate.subject} expired on ${certificate.validTo}`);
  }
  if (Date.parse(certificate.validFrom) > Date.now()) {
    throw problem(
      `the certificate of ${certificate.subject} is valid only from ${certificate.validFrom}`,
    );
  }
  // Resuming a session would skip the check of its certificate, which may have changed. And renegotiation
  // could present another certificate after the check.
  const secureOptions = constants.SSL_OP_NO_TICKET | constants.SSL_OP_NO_RENEGOTIATION;
  const options = { ca, cert, key, minVersion: versionMin, secureOptions };
  try {
    const context = tls.createSecureContext(options);
    // OpenSSL objects only to a wrong key of the same type.
    const fits = certificate.checkPrivateKey(createPrivateKey(key));
    if (!fits) throw new Error("key type mismatch");
    const used = [
      usedAs("own", certificate),
      ...intermediates.map((one) => usedAs("intermediate", one)),
      ...(pem.ca ?? []).map((one) => usedAs("authority", one)),
    ];
    return { options, context, certificate, used: [...new Map(used).values()] };
  } catch (error) {
    const reason = messageOf(error);
    throw problem(
      `the certificate of ${certificate.subject} cannot be used with this key: ${reason}`,
      error,
    );
  }
}

/** What is told about `certificate`, by what identifies it. */
function usedAs(
  part: UsedCertificate["part"],
  certificate: X509Certificate,
): [string, KeyMaterial["used"][number]] {
  const { subject, serialNumber: serial, fingerprint256, validFrom, validTo } = certificate;
  const end = Date.parse(validTo);
  const used = {
    part,
    // Undefined if it is empty, whatever its type says.
    subject: (subject ?? "no name").replaceAll("\n", ", "),
    serial,
    validTo: new Date(end).toISOString(),
    lifeMs: end - Date.parse(validFrom),
  };
  return [`${part} ${fingerprint256}`, used];
}

function problem(message: string, cause?: unknown): RaftError {
  return new RaftError("invalid_options", message, { cause });
}
