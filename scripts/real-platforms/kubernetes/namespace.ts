import { execFile } from "node:child_process";
import { mkdirSync } from "node:fs";
import { join, resolve } from "node:path";
import { promisify } from "node:util";
import { at, listOf, parseJson, textAt } from "../../json.ts";
import { until } from "../until.ts";
import { nodeIds } from "./addresses.ts";
import { kubeconfigFor } from "./cluster.ts";
import { libOf } from "./node.ts";

/** What the steps need to know of a pod. */
export interface Pod {
  readonly name: string;
  readonly uid: string;
  readonly address: string | undefined;
  readonly isReady: boolean;
  readonly restartCount: number;
}

/** A namespace of Kubernetes, with the terminal of a user who works in it. */
export class Namespace {
  readonly name: string;
  /** The terminal's folder, where `npx` finds the package. */
  readonly folder: string;
  readonly #kubeconfig: string;
  #volumeCount = 0;

  /** A namespace that refuses pods which do not meet this standard of Pod Security. */
  static async create(name: string, standard: "restricted" | "baseline"): Promise<Namespace> {
    const namespace = new Namespace(name);
    const labels = { "pod-security.kubernetes.io/enforce": standard };
    await namespace.apply({ apiVersion: "v1", kind: "Namespace", metadata: { name, labels } });
    await namespace.type("kubectl wait --for create serviceaccount/default --timeout 300s");
    return namespace;
  }

  private constructor(name: string) {
    this.name = name;
    this.folder = resolve("project", name);
    this.#kubeconfig = kubeconfigFor(name);
    mkdirSync(this.folder);
  }

  /**
   * Runs commands in a shell, and resolves with their standard output alone, since kubectl also logs. Rejects if
   * a command fails, or if the API server warns.
   */
  async type(commands: string): Promise<string> {
    const own = { KUBECONFIG: this.#kubeconfig, npm_config_update_notifier: "false" };
    const env = { ...process.env, ...own };
    const options = { cwd: this.folder, env, timeout: 600_000, maxBuffer: 2 ** 26 };
    const { stdout, stderr } = await promisify(execFile)("sh", ["-ec", commands], options);
    if (/^Warning: /m.test(stderr)) throw new Error(`${commands}\n${stderr}`);
    return stdout;
  }

  async apply(...items: readonly object[]): Promise<void> {
    const list = JSON.stringify({ apiVersion: "v1", kind: "List", items });
    await this.type(`kubectl apply -f - <<'END'\n${list}\nEND`);
  }

  /** Does what a provisioner would for the claim of a StatefulSet's pod. The pods get different nodes. */
  async provideVolume(set: string, ordinal: number): Promise<void> {
    const name = `${this.name}-${this.#volumeCount++}`;
    const id = (ordinal % nodeIds.length) + 1;
    // A new ext4 has this folder.
    mkdirSync(join(libOf(id), name, "lost+found"), { recursive: true, mode: 0o700 });
    const onNode = { key: "kubernetes.io/hostname", operator: "In", values: [`node${id}`] };
    const spec = {
      capacity: { storage: "10Gi" },
      accessModes: ["ReadWriteOnce"],
      local: { path: `/var/lib/${name}` },
      claimRef: { namespace: this.name, name: `data-${set}-${ordinal}` },
      nodeAffinity: { required: { nodeSelectorTerms: [{ matchExpressions: [onNode] }] } },
    };
    await this.apply({ apiVersion: "v1", kind: "PersistentVolume", metadata: { name }, spec });
  }

  /** The address of a Service. */
  addressOf(service: string): Promise<string> {
    return this.type(`kubectl get service ${service} -o 'jsonpath={.spec.clusterIP}'`);
  }

  /** The pods whose label `app` has this value, by name. */
  async pods(app: string): Promise<readonly Pod[]> {
    const list = parseJson(await this.type(`kubectl get pods -l app=${app} -o json`));
    return listOf(at(list, "items")).map((pod) => {
      const [metadata, status] = [at(pod, "metadata"), at(pod, "status")];
      const [container] = listOf(at(status, "containerStatuses"));
      return {
        name: textAt(metadata, "name") ?? "",
        uid: textAt(metadata, "uid") ?? "",
        address: textAt(status, "podIP"),
        isReady: at(container, "ready") === true && at(metadata, "deletionTimestamp") === undefined,
        restartCount: Number(at(container, "restartCount") ?? 0),
      };
    });
  }

  /** Waits until there are exactly `count` such pods, and all are ready. Rejects if one has been restarted. */
  async settled(app: string, count: number): Promise<readonly Pod[]> {
    const attempt = async (): Promise<readonly Pod[] | false> => {
      const now = await this.pods(app);
      return now.length === count && now.every(({ isReady }) => isReady) && now;
    };
    const pods = await until(`${count} pods are ready in ${this.name}`, attempt, 1000);
    const restarted = pods.find(({ restartCount }) => restartCount > 0);
    if (restarted !== undefined) throw new Error(`${restarted.name} has been restarted`);
    return pods;
  }

  /** The pods, the last warnings of Kubernetes, and the last lines of each pod. */
  describe(): Promise<string> {
    return this.type(`
      kubectl get pods -o wide
      kubectl get events --field-selector type=Warning --sort-by lastTimestamp | tail -n 8
      kubectl logs -l app --prefix --tail 8 --ignore-errors --max-log-requests 10`);
  }
}
