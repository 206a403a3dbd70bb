// The commands tell the functions that open their ports what the user has allowed.
import { newSecret } from "@quorate/node";
import { expect, test } from "vitest";
import { temporaryDirectory } from "../../node/test/processes.ts";
import { freeAddresses } from "../../node/test/tcp-nodes.ts";
import { startCommand } from "./command-process.ts";

/** No machine has this address, so a command that does not refuse it fails to listen, and opens nothing. */
const far = "203.0.113.1:7001";
const triedToListen = /cannot listen (for clients )?on 203\.0\.113\.1/;
const server = "serve --id 1 --cluster 1=NEAR";
const farClients = `--listen-client-urls http://${far} --advertise-client-urls http://${far}`;
const farServer = `serve --id 1 --cluster 1=${far} --http 127.0.0.1:0`;

test.for([
  [farServer, {}, /set QUORATE_SECRET .* needs --insecure to upgrade .* all members together/],
  [farServer, { QUORATE_SECRET: "guessable" }, /too easy to guess/],
  [farServer, { QUORATE_SECRET: newSecret() }, triedToListen],
  [`${farServer} --insecure`, { QUORATE_SECRET: "ignored" }, /ignores its secret[^]*cannot listen/],
  [`${server} --http ${far} --insecure`, {}, triedToListen],
  [`${server} --http 127.0.0.1:0 --etcd ${far} --insecure`, {}, triedToListen],
  [`etcd --listen-peer-urls http://${far}`, {}, triedToListen],
  [`etcd --listen-peer-urls http://NEAR ${farClients}`, {}, triedToListen],
] as const)("quorate %s says why it cannot start (%#)", async ([line, env, reason]) => {
  const [near = ""] = await freeAddresses(1);
  const words = [
    ...line.replace("NEAR", near).split(" "),
    "--data-dir",
    await temporaryDirectory(),
  ];
  const command = startCommand(words, { env });
  expect(await command.exited).toMatchObject({ status: line.startsWith("etcd") ? 1 : 2 });
  expect(command.stderr).toMatch(reason);
});
