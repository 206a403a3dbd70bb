import { randomBytes } from "node:crypto";
import { mkdirSync, writeFileSync } from "node:fs";
import { resolve } from "node:path";
import { outputOf } from "../../child.ts";
import type { ProcessGroup } from "../../processes/group.ts";
import { minioVariables } from "../../processes/minio.ts";
import { until } from "../until.ts";
import { addressOf, hub, nodeIds, serviceRange } from "./addresses.ts";
import { startNode } from "./node.ts";
import { Storage } from "./storage.ts";

// A Kubernetes in the working directory, inside the namespaces of `runConfined`: the API server on three
// members of `quorate etcd`, the controllers, the scheduler, CoreDNS, and three nodes. MinIO has the bucket.

const token = randomBytes(16).toString("hex");

/** The variables with which a pod reaches the bucket `my-bucket`, and looks for nothing else. */
export const bucketVariables: Readonly<Record<string, string>> = {
  AWS_ACCESS_KEY_ID: "check",
  AWS_SECRET_ACCESS_KEY: token,
  AWS_ENDPOINT_URL_S3: `http://${hub}:9000`,
  AWS_EC2_METADATA_DISABLED: "true",
};

/** Writes a file with which `kubectl` works in `namespace`, and returns its path. */
export function kubeconfigFor(namespace: string): string {
  const path = resolve(`kubeconfig-${namespace}`);
  const cluster = { server: `https://${hub}:6443`, "certificate-authority": resolve("api.pem") };
  const config = {
    apiVersion: "v1",
    kind: "Config",
    "current-context": "check",
    contexts: [{ name: "check", context: { cluster: "check", user: "check", namespace } }],
    clusters: [{ name: "check", cluster }],
    users: [{ name: "check", user: { token } }],
  };
  writeFileSync(path, JSON.stringify(config));
  return path;
}

/** Starts the cluster, and resolves with its storage once all nodes are ready. */
export async function startCluster(processes: ProcessGroup): Promise<Storage> {
  const kubeconfig = kubeconfigFor("default");
  const shell = (script: string): Promise<string> =>
    outputOf("sh", ["-ec", script], { folder: process.cwd(), env: { KUBECONFIG: kubeconfig } });
  const start = (line: string, env?: Record<string, string>): void => {
    const [program = "", ...args] = line.split(/\s+/);
    processes.start(program, args, { env, keptBytes: 20_000 });
  };

  await shell(`
    ip link add hub type bridge
    ip address add ${hub}/24 dev hub
    ip link set hub up
    echo 1 >/proc/sys/net/ipv4/ip_forward
    echo ${token},admin,admin,system:masters >tokens.csv
    openssl req -x509 -newkey rsa:2048 -nodes -keyout api.key -out api.pem -days 2 \\
      -subj /CN=api -addext subjectAltName=IP:${hub}`);
  const storage = new Storage(processes);
  start(`kube-apiserver --etcd-servers ${storage.urls.join()} --cert-dir api
    --advertise-address ${hub} --bind-address ${hub} --service-cluster-ip-range ${serviceRange}
    --tls-cert-file api.pem --tls-private-key-file api.key --token-auth-file tokens.csv
    --service-account-issuer https://api --service-account-key-file api.key
    --service-account-signing-key-file api.key --kubelet-preferred-address-types InternalIP`);
  await until("the API server is ready", () => shell("kubectl get --raw /readyz"), 1000);

  const alone = `--kubeconfig ${kubeconfig} --leader-elect=false --secure-port 0`;
  start(`kube-scheduler ${alone}`);
  start(`kube-controller-manager ${alone} --flex-volume-plugin-dir flex
    --service-account-private-key-file api.key --root-ca-file api.pem`);
  writeFileSync("Corefile", nameServerSettings(kubeconfig));
  start("coredns -conf Corefile");
  mkdirSync("s3/my-bucket", { recursive: true });
  start(`minio server s3 --address ${hub}:9000`, minioVariables("check", token));

  await Promise.all(nodeIds.map((id) => startNode(processes, id, kubeconfig)));
  const nodes = nodeIds.map((id) => `node/node${id}`).join(" ");
  await until("all nodes are ready", () => shell(`kubectl wait --for condition=Ready ${nodes}`));
  // The load reaches a Service as it would from outside the cluster, through the kube-proxy of a node.
  await shell(`ip route add ${serviceRange} via ${addressOf(1)}`);
  return storage;
}

/** Answers are cached for 30 seconds, also those that say that a name has no address. */
function nameServerSettings(kubeconfig: string): string {
  return `. {
  bind ${hub}
  errors
  kubernetes cluster.local in-addr.arpa ip6.arpa {
    kubeconfig ${kubeconfig} check
    pods insecure
    ttl 30
  }
  cache 30
  loadbalance
}
`;
}
