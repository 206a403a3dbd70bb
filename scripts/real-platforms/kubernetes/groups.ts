import { copyFileSync, readFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { root } from "../../tree.ts";
import { bucketVariables } from "./cluster.ts";
import { Load } from "./load.ts";
import { Namespace } from "./namespace.ts";

// Deploys each manifest with the commands that the installed manual gives for it.

const shipped = resolve("project/node_modules/quorate");
const earlier = join(root, "scripts/real-platforms/kubernetes/0.9.0");

/** A shipped manifest. */
export interface Manifest {
  readonly name: string;
  readonly file: string;
  readonly kind: "deployment" | "statefulset";
  /** The name of its Deployment or StatefulSet, which is also the label `app` of its pods. */
  readonly app: string;
}

export const instances: Manifest = {
  name: "instances",
  file: "kubernetes.yaml",
  kind: "deployment",
  app: "app",
};
export const members: Manifest = {
  name: "members",
  file: "kubernetes-fixed-members.yaml",
  kind: "statefulset",
  app: "app",
};
export const servers: Manifest = {
  name: "servers",
  file: "kubernetes-servers.yaml",
  kind: "statefulset",
  app: "quorate",
};

/** A running group, with the application that uses it. */
export interface Group extends Manifest {
  readonly namespace: Namespace;
  readonly load: Load;
}

/** The one block of shell commands on a page of the installed manual that contains `text`. */
export function commandsWith(page: string, text: string): string {
  const blocks = readFileSync(join(shipped, page), "utf8").match(/(?<=^```sh\n).*?(?=^```)/gms);
  const [block, ...others] = blocks?.filter((each) => each.includes(text)) ?? [];
  if (block !== undefined && others.length === 0) return block;
  throw new Error(`${page} must have exactly one block of commands with ${text}`);
}

/** Copies a shipped file to the terminal's folder. */
export function copyShipped(file: string, { folder }: Namespace): void {
  copyFileSync(join(shipped, "examples/deploy", file), join(folder, file));
}

/** Creates the namespace for a manifest, with all that the manual expects a user to have. */
export async function prepare(manifest: Manifest, release: "today" | "0.9.0"): Promise<Namespace> {
  const { name, file, kind, app } = manifest;
  const namespace = await (release === "today"
    ? Namespace.create(name, "restricted")
    : Namespace.create(`earlier-${name}`, "baseline"));
  if (release === "today") copyShipped(file, namespace);
  else copyFileSync(join(earlier, file), join(namespace.folder, file));
  if (kind === "statefulset") {
    for (const ordinal of [0, 1, 2]) await namespace.provideVolume(app, ordinal);
    copyShipped("kubernetes-secret.sh", namespace);
    await namespace.type(commandsWith("docs/guides/secure.md", "> tokens"));
    await namespace.type(commandsWith("docs/guides/secure.md", "-out ca.key"));
  }
  return namespace;
}

/** Deploys the manifest in the terminal's folder for the first time. */
export async function deploy(manifest: Manifest, namespace: Namespace): Promise<Group> {
  const credentials = Object.entries(bucketVariables).map(
    (pair) => `--from-literal=${pair.join("=")}`,
  );
  const commands = commandsWith("docs/guides/platforms.md", `apply -f ${manifest.file}`);
  await namespace.type(commands.replace(/--from-literal=AWS_.*…/, credentials.join(" ")));
  await namespace.settled(manifest.app, 3);
  if (manifest === servers) {
    await namespace.apply(client);
    await namespace.settled("app", 1);
  }
  await namespace.type("kubectl create service clusterip app --tcp 3000");
  const load = new Load(namespace.name, await namespace.addressOf("app"));
  return { ...manifest, namespace, load };
}

/** The application as a client of the servers, which it reaches through their Service. */
const client = {
  apiVersion: "apps/v1",
  kind: "Deployment",
  metadata: { name: "app" },
  spec: {
    selector: { matchLabels: { app: "app" } },
    template: {
      // This pod is the only one of its Service, so drains spare it.
      metadata: { labels: { app: "app", spared: "true" } },
      spec: {
        securityContext: {
          runAsUser: 1000,
          runAsNonRoot: true,
          seccompProfile: { type: "RuntimeDefault" },
        },
        containers: [
          {
            name: "app",
            image: "registry.example/app:1",
            command: ["node", "app.mjs"],
            env: [
              { name: "QUORATE_ENDPOINTS", value: "https://quorate:8001" },
              { name: "QUORATE_CA", value: "/secret/ca.pem" },
              { name: "QUORATE_TOKEN_FILE", value: "/secret/tokens" },
            ],
            securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: ["ALL"] } },
            volumeMounts: [{ name: "secret", mountPath: "/secret" }],
          },
        ],
        volumes: [{ name: "secret", secret: { secretName: "quorate" } }],
      },
    },
  },
};
