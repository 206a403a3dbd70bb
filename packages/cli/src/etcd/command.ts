import { version } from "@quorate/node";
import type { Command } from "commander";
import { exitStatus } from "../shell/exit-status.ts";
import { usedFlags } from "./flags.ts";
import { parseFlags, withVariables } from "./raw-settings.ts";
import { Values } from "./values.ts";

/** Adds the command to the help. It has etcd's syntax, so `runEtcd` reads its command line. */
export function addEtcd(program: Command): void {
  program
    .command("etcd")
    .description("run one node, with the flags of etcd")
    .configureHelp({ formatHelp: help });
}

/** Runs the command line `argv` as etcd would, and resolves with the exit status. */
export async function runEtcd(argv: readonly string[]): Promise<number> {
  const flags = parseFlags(argv);
  const asked = new Values(new Map([...flags].filter(([name]) => /^(help|version)$/.test(name))));
  if (asked.isOn("help") === true) process.stdout.write(help());
  else if (asked.isOn("version") === true) process.stdout.write(await versions());
  else {
    const path = flags.get("config-file") || process.env["ETCD_CONFIG_FILE"] || undefined;
    const given =
      path === undefined
        ? withVariables(flags, process.env)
        : (await import("./config-file.ts")).withConfigFile(flags, path);
    return (await import("./member.ts")).runMember(given);
  }
  return exitStatus.ok;
}

/** Scripts look for the first line. */
async function versions(): Promise<string> {
  const { etcdVersion } = await import("@quorate/etcd/internal");
  return [
    `etcd Version: ${etcdVersion}`,
    `Quorate Version: ${version}`,
    `Node.js Version: ${process.version}`,
    `OS/Arch: ${process.platform}/${process.arch}\n`,
  ].join("\n");
}

function help(): string {
  const flags = Object.entries(usedFlags).map(([name, text]) =>
    text.replace(/^(<.*?>)? ?/, `  --${name} $1\n      `),
  );
  return `Usage: quorate etcd [flags]

Runs one node that serves etcd's API, with the flags of etcd. A link to quorate named etcd does the same.

Flags:
${flags.join("\n")}

Each flag is also read from a variable, such as ETCD_DATA_DIR. The other flags of etcd 3.4 to 3.6 are
accepted if they do no harm, and otherwise refused with a reason. After its first start, a member needs
no --initial-cluster. SIGTERM and SIGINT stop it; a leader hands over first.

As in etcd, Authenticate returns a login token, which a client of gRPC sends as the metadata token.
For JSON Web Tokens, give --auth-token jwt,sign-method=RS256,priv-key=FILE,ttl=10m. The method is EdDSA, or
HS, RS, PS or ES with 256, 384 or 512, and an RSA key needs 2048 bits. With only pub-key=FILE, the member
accepts tokens that were signed elsewhere: they need the claims username and revision, and without exp they
never expire. After any change of users or roles, clients with such tokens must log in again.

Members get the ids that etcd would assign. Quorate's own log and status show their lowest 53 bits, in decimal.

An import is refused if its source is damaged or may lack writes. A key that is too large counts even in the
history, so delete it and compact. If etcd no longer starts, etcdutl snapshot restore member/snap/db
--skip-hash-check creates a directory that you can import, without the changes that were only in etcd's log.

Routes of a client port, over HTTP/1.1 and HTTP/2:
  POST /v3/...  etcd's JSON gateway, with a login token in Authorization; a stream has one answer on each line
  GET /health   200 if there is no alarm and a read succeeds; takes ?serializable=true and ?exclude=NOSPACE
  GET /livez    200 if the member can read its own state; takes ?verbose and ?exclude=NAME
  GET /readyz   the same for the cluster's current state
  GET /version  the emulated version of etcd
  GET /metrics  etcd's most common metrics, and Quorate's own

On a loopback address without TLS or users, a call of the gateway under a host name with a dot gets 421, unless
--host-whitelist allows that name. A member closes a connection that floods it with cancelled calls or empty
frames, leaves the answers to its pings unread, or sends more than 64 KiB of headers.

Exit status:
  0 stopped, or removed from the cluster    1 failed, or cannot run with these settings    2 wrong flags
`;
}
