import { expect, onTestFinished, test } from "vitest";
import { Health } from "../src/proto/health_pb.ts";
import { startGroup } from "./group.ts";

test("every member says over gRPC that it serves, until it stops", async () => {
  const group = await startGroup(3);
  onTestFinished(() => group.close());
  for (const member of group.members) {
    expect(await member.client(Health).check()).toMatchObject({ status: 1 });
  }
  await expect(group.client(Health).check({ service: "other" })).rejects.toMatchObject({ code: 5 });
  const watch = (await group.leader()).client(Health).watch();
  expect(await watch.next()).toMatchObject({ status: 1 });
  await (await group.leader()).server.close();
  await expect(watch.next()).rejects.toMatchObject({
    code: 14,
    message: "etcdserver: server stopped",
  });
});
