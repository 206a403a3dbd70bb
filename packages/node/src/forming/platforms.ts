import { refusal } from "../disk/new-directory.ts";
import { unlessRefused } from "../system/unless-refused.ts";

type Variables = Readonly<Record<string, string | undefined>>;

/** Variables that show a platform which runs replicas of a service. */
const platforms = {
  KUBERNETES_SERVICE_HOST: "Kubernetes",
  ECS_CONTAINER_METADATA_URI_V4: "ECS",
  FLY_MACHINE_ID: "Fly.io",
  K_SERVICE: "Cloud Run",
  DYNO: "Heroku",
};

/** The name of the platform that has set `variables`, if it is one that runs replicas of a service. */
export function platformOf(variables: Variables): string | undefined {
  return Object.entries(platforms).find(([name]) => unlessRefused(() => variables[name]))?.[1];
}

/** Whether `variables` are those of a test, or of development. */
export function isUndeployed(variables: Variables): boolean {
  const valueOf = (name: string): string => unlessRefused(() => variables[name]) ?? "";
  return valueOf("CI") !== "" || ["test", "development"].includes(valueOf("NODE_ENV"));
}

/** For a local group without a named data directory. Throws `invalid_options` if it is deployed on a platform. */
export function checkLocalOffPlatform(variables: Variables): void {
  const platform = platformOf(variables);
  if (platform === undefined || isUndeployed(variables)) return;
  throw refusal(
    `with QUORATE_DISCOVER=local, each ${platform === "Kubernetes" ? "pod" : "instance"} on ${platform} ` +
      "would be a group of its own, which grants every lock and runs every job. Set QUORATE_DISCOVER " +
      "to a DNS name for all instances. If there is never more than one, set QUORATE_DATA_DIR to a volume",
  );
}
