import assert from "node:assert/strict";
import { Resolver } from "node:dns/promises";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { at, listOf, parseJson, textAt } from "../../json.ts";
import { until } from "../until.ts";
import { hub } from "./addresses.ts";
import { commandsWith, copyShipped, type Group, servers } from "./groups.ts";
import type { Namespace } from "./namespace.ts";
import type { Storage } from "./storage.ts";

// What an operator does to a group. Each step resolves once all pods are ready again.

const nameServer = new Resolver();
nameServer.setServers([hub]);

/** Runs the command `quorate` in the first pod of a StatefulSet. */
function quorate({ namespace, app }: Group, args: string): Promise<string> {
  const access =
    "--endpoints https://localhost:8001 --ca /secret/ca.pem --token-file /secret/tokens";
  return namespace.type(
    app === servers.app
      ? `kubectl exec quorate-0 -- quorate ${args} ${access}`
      : `kubectl exec app-0 -- npx --no-install quorate ${args}`,
  );
}

/** The id, role and address of each member, as the group has recorded them. */
async function membersOf(group: Group): Promise<readonly string[]> {
  const list = listOf(at(parseJson(await quorate(group, "member list --json")), "members"));
  return list.map((one) => [at(one, "id"), textAt(one, "role"), textAt(one, "address")].join(" "));
}

/**
 * Checks that the pods have these voters, and that the group knows each by a name which stands for a Service.
 * The address of a Service outlasts every pod, so no cached answer for such a name can be out of date.
 */
export async function checkAddresses(
  group: Group,
  ids: readonly number[] = [1, 2, 3],
): Promise<void> {
  const { namespace, app } = group;
  const wanted = ids.map((id, ordinal) => `${id} voter ${app}-${ordinal}:7001`);
  assert.deepEqual((await membersOf(group)).toSorted(), wanted.toSorted());
  for (const ordinal of ids.keys()) {
    const name = `${app}-${ordinal}`;
    const answer = await nameServer.resolve4(`${name}.${namespace.name}.svc.cluster.local`);
    assert.deepEqual(answer, [await namespace.addressOf(name)]);
  }
}

/** Checks that a pod has a read-only root and the manual's `preStop`, and that none has warned of a variable. */
export async function checkPods({ namespace, kind, app }: Group): Promise<void> {
  const touched = await namespace.type(`! kubectl exec ${kind}/${app} -- touch /tmp/file 2>&1`);
  assert.match(touched, /Read-only file system/);
  const hook = "jsonpath={.spec.template.spec.containers[0].lifecycle.preStop}";
  assert.match(await namespace.type(`kubectl get ${kind}/${app} -o '${hook}'`), /"sleep".*\b5\b/);
  // Kubernetes sets variables for each Service, such as QUORATE_0_PORT.
  assert.doesNotMatch(await namespace.type(`kubectl logs -l app --tail -1`), /variable/);
}

/** Runs a database in a pod, which may write only to its volume. A member leaves the hidden folder alone. */
export async function runSqlite({ namespace, kind, app }: Group): Promise<string> {
  const program = "node /app/sqlite.mjs /data/.sqlite";
  return (await namespace.type(`kubectl exec ${kind}/${app} -- ${program}`)).trim();
}

/** Kills the leader of the cluster's storage while objects are created, and checks that none is lost. */
export async function killStorageLeader(storage: Storage, namespace: Namespace): Promise<void> {
  const created: string[] = [];
  let attemptCount = 0;
  const create = async (): Promise<void> => {
    const name = `object-${attemptCount++}`;
    await namespace.type(`kubectl create configmap ${name}`);
    created.push(name);
  };
  const createFiveMore = (): Promise<unknown> => {
    const wantedCount = created.length + 5;
    return until(
      "objects are created",
      () => create().then(() => created.length >= wantedCount),
      0,
    );
  };
  await createFiveMore();
  await Promise.all([storage.killLeader(), createFiveMore()]);
  await createFiveMore();
  const stored = await storage.keysBelow(`/registry/configmaps/${namespace.name}/`);
  assert.deepEqual(
    created.filter((name) => !stored.includes(name)),
    [],
  );
}

/** Replaces all pods. */
export function rollOut(group: Group): Promise<void> {
  return replacing(group, () =>
    group.namespace.type(`kubectl rollout restart ${group.kind}/${group.app}`),
  );
}

/** Moves a group from the manifest of 0.9.0 to today's, as the changelog says. */
export async function moveToShipped(group: Group): Promise<void> {
  const isHeadless = (member: string): boolean => member.endsWith("-peers:7001");
  assert.equal((await membersOf(group)).filter(isHeadless).length, 3);
  copyShipped(group.file, group.namespace);
  const commands = commandsWith("CHANGELOG.md", "kubectl apply -f FILE");
  await replacing(group, () =>
    group.namespace.type(commands.replaceAll("FILE", group.file).replaceAll("NAME", group.app)),
  );
  await until("all members have moved", async () => !(await membersOf(group)).some(isHeadless));
}

/** Waits until `begin` has led to three new pods. */
async function replacing({ namespace, app }: Group, begin: () => Promise<unknown>): Promise<void> {
  const old = new Set((await namespace.pods(app)).map(({ uid }) => uid));
  await begin();
  const areGone = async (): Promise<boolean> =>
    (await namespace.pods(app)).every(({ uid }) => !old.has(uid));
  await until(`the old pods of ${namespace.name} are gone`, areGone, 2000);
  await namespace.settled(app, 3);
}

/** Deletes two pods at once. Resolves with the time from their end until their successors are ready. */
export async function deleteTwoPods({ namespace, app }: Group): Promise<number> {
  const names = (await namespace.pods(app)).slice(0, 2).map(({ name }) => name);
  await namespace.type(`kubectl delete pods ${names.join(" ")}`);
  const goneAt = performance.now();
  await namespace.settled(app, 3);
  return performance.now() - goneAt;
}

/** Drains a node, which evicts a pod of each group, and then lets it have pods again. */
export async function drainNode(groups: readonly Group[]): Promise<void> {
  const flags = "--delete-emptydir-data --pod-selector '!spared' --timeout 300s";
  const output = await groups[0]?.namespace.type(
    `kubectl drain node2 ${flags}; kubectl uncordon node2`,
  );
  for (const { namespace, app } of groups) {
    assert.ok(output?.includes(`evicting pod ${namespace.name}/${app}-`), output);
    await namespace.settled(app, 3);
  }
}

/** Ends all instances, so that the next have only the backup. Resolves with the time that those need. */
export async function scaleToZeroAndBack({ namespace }: Group): Promise<number> {
  await namespace.type("kubectl scale deployment/app --replicas 0");
  await namespace.settled("app", 0);
  const goneAt = performance.now();
  await namespace.type("kubectl scale deployment/app --replicas 3");
  await namespace.settled("app", 3);
  return performance.now() - goneAt;
}

/** Replaces a lost volume, adds a server and removes it, as the comments of the servers' manifest say. */
export async function changeServers(group: Group): Promise<void> {
  const { namespace } = group;
  const setIds = (ids: string): string =>
    `kubectl patch configmap quorate -p '{"data":{"IDS":"${ids}"}}'`;
  await namespace.provideVolume("quorate", 1);
  await namespace.type(`
    sh kubernetes-secret.sh 1 4 3
    ${setIds("1 4 3")}
    kubectl delete pvc/data-quorate-1 pod/quorate-1`);
  await untilRunning(group, "quorate-1");
  await quorate(group, "member replace 2 4 quorate-1:7001");
  await namespace.settled("quorate", 3);
  await checkAddresses(group, [1, 4, 3]);

  const parts = readFileSync(join(namespace.folder, group.file), "utf8").split("---\n");
  const service = parts.find((part) => part.includes("pod-name: quorate-2")) ?? "";
  await namespace.provideVolume("quorate", 3);
  await namespace.type(`
    sh kubernetes-secret.sh 1 4 3 5
    ${setIds("1 4 3 5")}
    kubectl apply -f - <<'END'\n${service.replaceAll("quorate-2", "quorate-3")}END
    kubectl scale statefulset/quorate --replicas 4`);
  await untilRunning(group, "quorate-3");
  await quorate(group, "member add 5 quorate-3:7001");
  await namespace.settled("quorate", 4);
  await checkAddresses(group, [1, 4, 3, 5]);

  await quorate(group, "member remove 5");
  await namespace.type(`
    kubectl scale statefulset/quorate --replicas 3
    kubectl delete pvc/data-quorate-3 service/quorate-3`);
  await namespace.settled("quorate", 3);
  await checkAddresses(group, [1, 4, 3]);
}

async function untilRunning({ namespace }: Group, pod: string): Promise<void> {
  const wait = `kubectl wait --for 'jsonpath={.status.phase}=Running' pod/${pod}`;
  await until(`${pod} runs`, () => namespace.type(wait), 1000);
}
