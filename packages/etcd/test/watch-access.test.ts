import { expect, onTestFinished, test } from "vitest";
import { Auth, KV } from "../src/proto/rpc_pb.ts";
import { startGroup } from "./group.ts";
import { keys, pair, within } from "./shorthand.ts";
import { quickAuth } from "./users.ts";
import { eventsOf, Watching } from "./watching.ts";

test("a watch that is not permitted is cancelled with a reason, and its stream carries on", async () => {
  const group = await startGroup(1, { server: { auth: quickAuth } });
  onTestFinished(() => group.close());
  const auth = group.client(Auth);
  await auth.userAdd({ name: "root", options: { noPassword: true } });
  await auth.userGrantRole({ user: "root", role: "root" });
  await auth.userAdd({ name: "ann", password: "secret" });
  await auth.roleAdd({ name: "own" });
  await auth.userGrantRole({ user: "ann", role: "own" });
  for (const folder of ["kept", "lost"]) {
    await auth.roleGrantPermission({ name: "own", perm: { permType: 2, ...within(folder) } });
  }
  await auth.authEnable();
  const { token } = await auth.authenticate({ name: "ann", password: "secret" });
  const denied = "rpc error: code = PermissionDenied desc = etcdserver: permission denied";

  const stream = new Watching(group, { token });
  for (const [refused, cancelReason] of [
    [stream, denied],
    [
      new Watching(group),
      "rpc error: code = InvalidArgument desc = etcdserver: user name is empty",
    ],
    [
      new Watching(group, { token: "x" }),
      "rpc error: code = Unauthenticated desc = etcdserver: invalid auth token",
    ],
  ] as const) {
    const response = await refused.create(keys("kept/", "\0"));
    expect(response).toMatchObject({ watchId: -1n, created: true, canceled: true, cancelReason });
  }

  for (const folder of ["kept", "lost"]) await stream.create(within(folder));
  const { raw } = group.store;
  await raw.administer({ kind: "forbid", role: "own", range: { key: "lost/", end: "lost0" } });
  await raw.write({ kind: "put", key: "lost/key", value: "hidden" });
  expect(await stream.next()).toMatchObject({
    watchId: 1n,
    canceled: true,
    cancelReason: denied,
    events: [],
  });
  await group.client(KV, { token }).put(pair("kept/key", "seen"));
  expect(eventsOf(await stream.next())).toEqual(["kept/key=seen"]);
});
