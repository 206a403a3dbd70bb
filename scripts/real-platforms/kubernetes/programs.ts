import { dirname, join } from "node:path";
import { type CondaPackage, condaProgram } from "../../processes/installed.ts";
import { minio } from "../../processes/minio.ts";
import { debianFiles, debianProgram } from "../programs.ts";

const version = "1.34.3";

const fromConda: readonly CondaPackage[] = [
  // This package depends on the one with the kubelet and kube-proxy.
  { name: "kubernetes-server", version, program: "kube-apiserver", variable: "KUBE_APISERVER_BIN" },
  { name: "kubernetes-client", version, program: "kubectl", variable: "KUBECTL_BIN" },
  { name: "coredns", version: "1.8.4", program: "coredns", variable: "COREDNS_BIN" },
  minio,
];

/** Resolves with the folders that have the programs of the cluster, which are fetched if they are missing. */
export async function programFolders(): Promise<readonly string[]> {
  const programs: string[] = [];
  for (const wanted of fromConda) programs.push(await condaProgram(wanted));
  for (const name of ["containerd", "runc"]) programs.push(await debianProgram(name, name));
  return [...programs.map((path) => dirname(path)), await networkPlugins()];
}

/** Resolves with the folder of the programs that give a pod its network. */
export async function networkPlugins(): Promise<string> {
  return join(await debianFiles("containernetworking-plugins"), "usr/lib/cni");
}
