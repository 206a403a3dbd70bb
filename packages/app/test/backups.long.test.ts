// Services with a backup target, whose instances all end together and lose their directories.
import { once } from "node:events";
import { copyFile, readdir, rename, symlink, writeFile } from "node:fs/promises";
import { createServer } from "node:http";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { freePorts } from "@quorate/node";
import { describe, type TestContext, test } from "vitest";
import { confinedTo, installedClient, startMinio } from "../../../scripts/processes/minio.ts";
import { testProcesses } from "../../../scripts/processes/of-test.ts";
import { needs } from "../../../scripts/suite/needs.ts";
import { until } from "../../node/test/until.ts";
import { allReady, type App, newMachine } from "./instances.ts";

const command = fileURLToPath(new URL("../../../bin/quorate.js", import.meta.url));

type Variables = Readonly<Record<string, string | undefined>>;

/** A service whose instances each start with a new directory. */
async function newService(context: TestContext, kind: "a directory" | "MinIO" | "no target") {
  const processes = testProcesses(context);
  const { start, directory } = await newMachine(context);
  const target = processes.directory();
  let common: Variables = kind === "a directory" ? { QUORATE_BACKUP: target } : {};
  if (kind === "MinIO") {
    const [{ bucket, variables }, client] = await Promise.all([
      startMinio(processes),
      installedClient(),
    ]);
    await symlink(join(client, "node_modules"), join(directory, "node_modules"), "junction");
    common = { ...variables, QUORATE_BACKUP: `s3://${bucket}/shop` };
  }
  const launch = async (
    count: number,
    variables: Variables = {},
    ...words: string[]
  ): Promise<App[]> => {
    const addresses = (await freePorts(count)).map((port) => `127.0.0.1:${port}`);
    const group = { ...common, QUORATE_DISCOVER: addresses.join(), QUORATE_INSECURE: "1" };
    return addresses.map((QUORATE_LISTEN) => {
      const own = { QUORATE_LISTEN, QUORATE_DATA_DIR: processes.directory() };
      return start({ ...group, ...own, ...variables }, "warnings", ...words);
    });
  };
  const quorate = async (...words: string[]): Promise<string> => {
    const run = processes.node([command, ...words], { cwd: directory });
    context.expect(await run.exited, run.output).toEqual({ status: 0, signal: null });
    return run.stdout;
  };
  return { launch, quorate, target, directory };
}

async function untilSaved(app: App | undefined): Promise<void> {
  const appliedIndex = Number(await app?.ask("status appliedIndex"));
  await until("a backup", async () => {
    const { backup } = JSON.parse((await app?.ask("forming")) ?? "") as {
      backup?: { index?: number };
    };
    return (backup?.index ?? 0) >= appliedIndex;
  });
}

function untilFirstBackup(app: App | undefined): Promise<void> {
  return until(
    "a first backup",
    async () => (await app?.ask("forming"))?.includes('"ageMs"') === true,
  );
}

describe.for(["a directory", "MinIO"] as const)("with %s", { timeout: 360_000 }, (kind) => {
  test.concurrent("instances that are all killed come back with what was saved", async (context) => {
    const { launch } = await newService(context, kind);
    const often = {
      QUORATE_BACKUP_INTERVAL_MS: "1000",
      QUORATE_ON_LOSS: "auto",
      QUORATE_LOSS_WAIT_MS: "5000",
    };
    const old = await allReady(await launch(3, often));
    await old[0]?.ask("put a");
    await old[0]?.ask("putLarge b");
    await untilSaved(old[0]);
    await Promise.all(old.map((app) => app.process.kill()));
    const fresh = await allReady(await launch(3, often));
    context
      .expect(await Promise.all(fresh.map((app) => app.ask("keys"))))
      .toEqual(["a,b", "a,b", "a,b"]);
    const output = fresh.map((app) => app.process.output).join("");
    context
      .expect(output.match(/^warned log_lost .* from a backup that is .* old/gm))
      .toHaveLength(1);
  });

  test.concurrent.for(["0", "1"])(
    "instances that are all signalled lose nothing, and one carries on, with QUORATE_THREAD=%s",
    async (QUORATE_THREAD, context) => {
      const { launch } = await newService(context, kind);
      const rarely = { QUORATE_BACKUP_INTERVAL_MS: "3600000", QUORATE_THREAD };
      const old = await allReady(await launch(3, rarely));
      await untilFirstBackup(old[0]);
      await Promise.all(old.map((app, place) => app.ask(`put ${place}`)));
      await Promise.all(old.map((app) => app.process.stop("SIGTERM")));
      context
        .expect(old.map((app) => app.process.output).join(""))
        .not.toContain("without a backup");
      const [single] = await allReady(await launch(1, rarely));
      context.expect(await single?.ask("keys")).toBe("0,1,2");
    },
  );
});

describe.concurrent("an application", { timeout: 360_000 }, () => {
  const alone = { QUORATE_EXPECT: "1" };

  test("saves its last writes when it exits", async (context) => {
    const { launch } = await newService(context, "a directory");
    const [old] = await allReady(await launch(1, { ...alone, END: "exit" }));
    await untilFirstBackup(old);
    await old?.ask("put a");
    await old?.end();
    context.expect(await (await allReady(await launch(1)))[0]?.ask("keys")).toBe("a");
  });

  test("comes back although a probe restarts it before each wait for the claim is over", async (context) => {
    const { launch, directory } = await newService(context, "a directory");
    // Each process must watch the claim for half of this time. The rest is left for it to start.
    const waitMs = 30_000;
    const often = {
      ...alone,
      QUORATE_BACKUP_INTERVAL_MS: "1000",
      QUORATE_ON_LOSS: "auto",
      QUORATE_LOSS_WAIT_MS: `${waitMs}`,
    };
    const [lost] = await allReady(await launch(1, often));
    await lost?.ask("put a");
    await untilSaved(lost);
    await lost?.process.kill();
    let next: App | undefined;
    const isBack = async (): Promise<boolean> => {
      await next?.process.kill();
      [next] = await launch(1, { ...often, QUORATE_DATA_DIR: join(directory, "next") });
      await delay(waitMs - 1000);
      return next?.origins.length === 1;
    };
    await until("a replacement has restored the backup", isBack, 180_000);
    context.expect(await (await next?.ready())?.ask("keys")).toBe("a");
  });

  test("begins from its backup in a local group too", async (context) => {
    const { launch } = await newService(context, "a directory");
    const local = { QUORATE_DISCOVER: "local" };
    const [old] = await allReady(await launch(1, local));
    await old?.ask("put a");
    await old?.process.stop("SIGTERM");
    context.expect(await (await allReady(await launch(1, local)))[0]?.ask("keys")).toBe("a");
  });

  test("has its own object called from the store's thread", async (context) => {
    const { launch, target } = await newService(context, "no target");
    const [old] = await allReady(await launch(1, { ...alone, OWN_TARGET: target }));
    await old?.ask("putLarge a");
    await old?.process.stop("SIGTERM");
    context.expect(old?.process.output).toContain("the target is called beside a thread");
    const [fresh] = await allReady(await launch(1, { OWN_TARGET: target }));
    context.expect(await fresh?.ask("keys")).toBe("a");
  });

  test("founds nothing without its directory, and does not start without the client", async (context) => {
    const { launch, target } = await newService(context, "no target");
    const [waiting] = await launch(1, { ...alone, QUORATE_BACKUP: join(target, "missing") });
    await waiting?.says(
      /^warned unavailable .*no group is founded.*missing.*Create the directory/m,
    );
    // These keep a client on this machine, should one ever be installed beside the test's program.
    const confined = confinedTo(`http://127.0.0.1:${(await freePorts(1)).join()}`, target);
    const [failing] = await launch(1, {
      ...alone,
      ...confined,
      QUORATE_BACKUP: "s3://bucket/prefix",
    });
    await failing?.says(/invalid_options: .*npm install --save-exact @aws-sdk\/client-s3/);
    context.expect([waiting?.origins, failing?.origins]).toEqual([[], []]);
  });

  test("founds nothing while its bucket answers listings without a body", async (context) => {
    const { launch, target, directory } = await newService(context, "no target");
    const modules = join(await installedClient(), "node_modules");
    await symlink(modules, join(directory, "node_modules"), "junction");
    const methods = new Set<string | undefined>();
    const bucket = createServer(({ method }, response) => {
      methods.add(method);
      response.end();
    });
    context.onTestFinished(() => bucket.close().closeAllConnections());
    const [port] = await freePorts(1);
    await once(bucket.listen(port, "127.0.0.1"), "listening");
    const confined = confinedTo(`http://127.0.0.1:${port}`, target);
    const [app] = await launch(1, { ...alone, ...confined, QUORATE_BACKUP: "s3://bucket/shop" });
    await app?.says(/^warned unavailable .*no group is founded/m);
    context.expect(app?.process.output).toContain("its listing is incomplete");
    context.expect([app?.origins, [...methods]]).toEqual([[], ["GET"]]);
  });

  test.for(["1", "0"])(
    "that crashes ends while its directory hangs, with QUORATE_THREAD=%s",
    async (thread, context) => {
      needs("a POSIX shell");
      const { launch, target } = await newService(context, "a directory");
      const inTarget = (name: string): string => join(target, name);
      // The instance reads a claim of a later version once a second. Opening that claim hangs once it has
      // become a pipe after it was listed, for which the other files leave time.
      const others = Array.from({ length: 200 }, (_, at) => `other-${at}.json`);
      for (const name of ["claim-000000000001.json", "file", ...others]) {
        await writeFile(inTarget(name), '{"version":2}');
      }
      await testProcesses(context).start("mkfifo", [inTarget("pipe")]).exited;
      const [app] = await launch(1, { ...alone, END: "exception", QUORATE_THREAD: thread });
      let count = 0;
      const hangs = async (): Promise<boolean> => {
        await symlink(++count % 2 === 0 ? "pipe" : "file", inTarget("next"));
        await rename(inTarget("next"), inTarget("claim-000000000002.json"));
        return app?.process.output.includes("has not answered") === true;
      };
      await until("a call that hangs", hangs, 240_000);
      context.expect(await app?.end()).toEqual({ status: null, signal: "SIGKILL" });
      context.expect(app?.process.output).toMatch(/has a bug[^]*backup directory does not answer/);
    },
  );

  test.for(["1", "0"])(
    "is saved by the command, and restored, with QUORATE_THREAD=%s",
    async (thread, context) => {
      const { launch, quorate, target, directory } = await newService(context, "no target");
      const http = `127.0.0.1:${(await freePorts(1)).join()}`;
      const [old] = await allReady(
        await launch(1, { ...alone, QUORATE_HTTP: http, QUORATE_THREAD: thread }),
      );
      await old?.ask("put a");
      context
        .expect(await quorate("snapshot", "save", "a.snap", "--endpoints", `http://${http}`))
        .toContain("verified");
      await old?.process.kill();
      await quorate(
        "snapshot",
        "restore",
        "a.snap",
        "--data-dir",
        "restored",
        "--cluster-id",
        "second",
      );
      await copyFile(join(directory, "a.snap"), join(target, "a.snap"));
      const restored = await launch(1, {
        QUORATE_DATA_DIR: "restored",
        QUORATE_CLUSTER_ID: "second",
      });
      const seeded = await launch(1, { QUORATE_BACKUP: target });
      const fresh = await allReady([...restored, ...seeded]);
      context.expect(await Promise.all(fresh.map((app) => app.ask("keys")))).toEqual(["a", "a"]);
    },
  );

  test("shows the age of its backup, whose file the command can restore", async (context) => {
    const { launch, quorate, target } = await newService(context, "a directory");
    const http = `127.0.0.1:${(await freePorts(1)).join()}`;
    const [app] = await allReady(
      await launch(1, { ...alone, QUORATE_HTTP: http, QUORATE_BACKUP_INTERVAL_MS: "1000" }),
    );
    await app?.ask("put a");
    await untilSaved(app);
    context
      .expect(await quorate("status", "--endpoints", `http://${http}`))
      .toMatch(/^last backup: \d+ m?s old/m);
    const metrics = await (await fetch(`http://${http}/metrics`)).text();
    context
      .expect(metrics)
      .toMatch(/^quorate_backup_age_seconds \d[^]*^quorate_backup_failing 0$/m);
    await app?.process.kill();
    const [newest = ""] = (await readdir(target))
      .filter((name) => name.endsWith(".snap"))
      .toSorted()
      .toReversed();
    context
      .expect(await quorate("snapshot", "inspect", join(target, newest)))
      .toMatch(/^keys +1$/m);
    await quorate(
      "snapshot",
      "restore",
      join(target, newest),
      "--data-dir",
      "restored",
      "--cluster-id",
      "second",
    );
    const variables = {
      QUORATE_DATA_DIR: "restored",
      QUORATE_CLUSTER_ID: "second",
      QUORATE_BACKUP: "",
    };
    context.expect(await (await allReady(await launch(1, variables)))[0]?.ask("keys")).toBe("a");
  });
});
