// Real processes that are configured by the variables of a group that forms itself, right and wrong.
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { at } from "@quorate/core";
import { freePorts, newSecret } from "@quorate/node";
import { describe, test } from "vitest";
import { Authority } from "../../node/test/certificates.ts";
import { NameServer } from "../../../scripts/processes/name-server.ts";
import { until } from "../../node/test/until.ts";
import { newMachine } from "./instances.ts";

const secret = newSecret();

async function freeAddresses(count: number): Promise<string[]> {
  return (await freePorts(count)).map((port) => `127.0.0.1:${port}`);
}

describe.concurrent("instances with variables", { timeout: 360_000 }, () => {
  test("meet by SRV records once there are any, and say where they stand", async (context) => {
    const { expect, onTestFinished } = context;
    const { start, directory } = await newMachine(context);
    const names = await NameServer.start();
    onTestFinished(() => names.close());
    await writeFile(join(directory, "secret"), `${secret}\n`);
    const [port = 0, otherPort = 0] = await freePorts(2);
    const common = {
      QUORATE_DISCOVER: `srv://${names.address}/_raft._tcp.test`,
      QUORATE_EXPECT: "1",
    };
    const founder = start({
      ...common,
      QUORATE_SECRET_FILE: "secret",
      QUORATE_LISTEN: `127.0.0.1:${port}`,
      QUORATE_ZONE: "east",
    });
    await founder.says(/_raft._tcp.test has no address in DNS.* Check the name/);
    expect(founder.process.output).not.toContain("founded");
    names.records
      .set("_raft._tcp.test", [{ host: "one.test", port }])
      .set("one.test", ["127.0.0.1"]);
    await founder.ready();
    const joiner = await start({
      ...common,
      QUORATE_SECRET: secret,
      QUORATE_DATA_DIR: "other",
      QUORATE_DATA_DIR_LASTS: "1",
      QUORATE_MAY_FOUND: "0",
      QUORATE_LISTEN: `localhost:${otherPort}`,
      QUORATE_ADVERTISE: `localhost:${otherPort}`,
      QUORATE_HOST: "rack-2",
    }).ready();
    expect(joiner.origins).toEqual(founder.origins);
    const isKnown = async (): Promise<boolean> =>
      /"east".*"rack-2"/.test(await founder.ask("forming"));
    await until("the leader knows where both stand", isKnown, 180_000);
    const third = { QUORATE_SECRET: secret, QUORATE_DATA_DIR: "third", QUORATE_MAY_FOUND: "0" };
    await founder.getsSecondVoter(start({ ...common, ...third, QUORATE_LISTEN: "127.0.0.1:0" }));
    await joiner.process.stop("SIGTERM");
    expect(await founder.ask("voters")).toBe("2");
  });

  test("on a list take a port each, with certificates, and continue if they may", async (context) => {
    const { start, directory } = await newMachine(context);
    const authority = await Authority.create();
    const { cert, key } = await authority.node(1, { clusterId: "shop" });
    for (const [name, text] of Object.entries({ ca: authority.ca, cert, key })) {
      await writeFile(join(directory, name), text);
    }
    const common = {
      QUORATE_DISCOVER: (await freeAddresses(2)).join(),
      QUORATE_CLUSTER_ID: "shop",
      QUORATE_PEER_TLS_CA: "ca",
      QUORATE_PEER_TLS_CERT: "cert",
      QUORATE_PEER_TLS_KEY: "key",
      QUORATE_EXPECT: "1",
      QUORATE_ON_LOSS: "continue",
      QUORATE_LOSS_WAIT_MS: "5000",
    };
    const first = await start({ ...common, QUORATE_DATA_DIR: "a" }).ready();
    const second = await start({ ...common, QUORATE_DATA_DIR: "b" }).ready();
    const third = { QUORATE_DATA_DIR: "c", QUORATE_LISTEN: "127.0.0.1:0" };
    await first.getsSecondVoter(start({ ...common, ...third }));
    await first.ask("put a");
    await second.process.kill();
    await first.says(/^continued/m);
    context.expect(await first.ask("keys")).toBe("a");
  });

  test("that are wrong say so in one line, and found no second group", async (context) => {
    const { expect } = context;
    const { start } = await newMachine(context);
    const addresses = await freeAddresses(1);
    const right = { QUORATE_SECRET: secret, QUORATE_EXPECT: "1", QUORATE_LISTEN: at(addresses, 0) };
    const founder = await start(right, "hooks").ready();
    expect(founder.process.output).toContain(`asked for ${at(founder.origins, 0)}`);
    const other = {
      ...right,
      QUORATE_DISCOVER: right.QUORATE_LISTEN,
      QUORATE_LISTEN: "127.0.0.1:0",
    };
    const cases = [
      [{ QUORATE_SECRET: newSecret() }, /unauthenticated: discovery names .* has another secret/],
      [
        { QUORATE_CLUSTER_ID: "shop" },
        /wrong_identity: .* belongs to the cluster "default", not to "shop"/,
      ],
      [{ QUORATE_SECRET: secret.slice(0, 20) }, /invalid_options: the secret is too easy to guess/],
      [{ QUORATE_LISTEN: undefined }, /invalid_options: cannot listen .* the port is in use/],
    ] as const;
    const tried = cases.map(async ([wrong, line], place) => {
      const app = start({ ...other, QUORATE_DATA_DIR: `${place}`, ...wrong });
      await app.says(line);
      return app.process;
    });
    for (const { output } of await Promise.all(tried)) {
      expect(output.trim().split("\n")).toHaveLength(1);
      expect(output).not.toContain(secret.slice(0, 20));
    }
  });
});
