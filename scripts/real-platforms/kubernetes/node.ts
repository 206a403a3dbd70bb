import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { outputOf } from "../../child.ts";
import type { ProcessGroup } from "../../processes/group.ts";
import { mountOwnSys } from "../namespaces.ts";
import { addressOf, hub, podRange, podRangeOf } from "./addresses.ts";
import { networkPlugins } from "./programs.ts";

/** The first process of a node. It waits for a line, which says that its network has a link. */
const boot = `
echo unshared
read -r _
hostname "$NAME"
${mountOwnSys}
for folder in /run/containerd /run/netns /run/mount; do
  mkdir -p $folder
  mount -t tmpfs tmpfs $folder
done
mount --bind lib /var/lib
mount --bind log /var/log
mount --make-rshared /
ip link set lo up
ip address add "$ADDRESS/24" dev eth0
ip link set eth0 up
ip route add default via ${hub}
echo 1 >/proc/sys/net/ipv4/ip_forward

containerd --config containerd.toml &
for image in "$HOME"/images/*.tar; do
  ctr --connect-timeout 300s --namespace k8s.io images import "$image"
done
kubelet --config kubelet.json --kubeconfig "$KUBECONFIG" --node-ip "$ADDRESS" --housekeeping-interval 5m &
kube-proxy --kubeconfig "$KUBECONFIG" --proxy-mode nftables --cluster-cidr ${podRange} --oom-score-adj 0 \\
  --conntrack-max-per-core 0 --conntrack-tcp-timeout-established 0 --conntrack-tcp-timeout-close-wait 0 &
echo booted
wait`;

/** The folder that a node has as `/var/lib`. */
export function libOf(id: number): string {
  return join(process.cwd(), `node${id}/lib`);
}

/** Starts containerd, a kubelet and kube-proxy in namespaces of their own, whose network is on the bridge. */
export async function startNode(
  processes: ProcessGroup,
  id: number,
  kubeconfig: string,
): Promise<void> {
  const [name, folder] = [`node${id}`, join(libOf(id), "..")];
  for (const below of ["cni", "lib", "log"]) mkdirSync(join(folder, below), { recursive: true });
  writeFileSync(join(folder, "containerd.toml"), runtimeSettings(folder, await networkPlugins()));
  writeFileSync(join(folder, "kubelet.json"), JSON.stringify(kubeletSettings(folder)));
  // Without a bridge for the pods, all their packets pass the rules of kube-proxy.
  const ipam = { type: "host-local", subnet: podRangeOf(id), routes: [{ dst: "0.0.0.0/0" }] };
  const network = { cniVersion: "0.4.0", name: "pods", plugins: [{ type: "ptp", ipam }] };
  writeFileSync(join(folder, "cni/pods.conflist"), JSON.stringify(network));

  const namespaces = "--net --mount --uts --ipc --pid --fork --kill-child --mount-proc".split(" ");
  const node = processes.start("unshare", [...namespaces, "sh", "-ec", boot], {
    cwd: folder,
    env: { NAME: name, ADDRESS: addressOf(id), KUBECONFIG: kubeconfig },
    input: "open",
    keptBytes: 20_000,
  });
  await node.printed(/^unshared$/m, 60_000);
  await outputOf("sh", [
    "-ec",
    `ip link add ${name} type veth peer name eth0 netns ${node.pid}
     ip link set ${name} master hub up
     ip route add ${podRangeOf(id)} via ${addressOf(id)}`,
  ]);
  node.write("\n");
  await node.printed(/^booted$/m, 600_000);
}

function runtimeSettings(folder: string, plugins: string): string {
  return `version = 2
[plugins."io.containerd.internal.v1.opt"]
path = "${folder}/opt"
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "registry.example/pause:1"
disable_cgroup = true
disable_apparmor = true
restrict_oom_score_adj = true
disable_hugetlb_controller = true
cni = { bin_dir = "${plugins}", conf_dir = "${folder}/cni" }
`;
}

function kubeletSettings(folder: string): object {
  return {
    apiVersion: "kubelet.config.k8s.io/v1beta1",
    kind: "KubeletConfiguration",
    featureGates: { KubeletInUserNamespace: true },
    cgroupsPerQOS: false,
    enforceNodeAllocatable: [],
    authentication: { anonymous: { enabled: true }, webhook: { enabled: false } },
    authorization: { mode: "AlwaysAllow" },
    failSwapOn: false,
    makeIPTablesUtilChains: false,
    clusterDNS: [hub],
    clusterDomain: "cluster.local",
    resolvConf: "",
    // The machine's disk and memory may be fuller than a kubelet likes, and it cannot fetch an image again.
    localStorageCapacityIsolation: false,
    evictionHard: { "memory.available": "1Mi" },
    imageGCHighThresholdPercent: 100,
    volumePluginDir: join(folder, "flex"),
    containerRuntimeEndpoint: "unix:///run/containerd/containerd.sock",
  };
}
