import { posix } from "node:path";
import { type Manifest, readManifest, readReferences } from "./manifest.ts";
import { type Finding, isOfOtherTool, type SourceText } from "./source.ts";
import { packageNames, packageOf, packageRules } from "./workspace.ts";

/**
 * Manifests are consistent with each other, with the order of packages, and with the compiler's references.
 */
export function manifestsAgree(files: readonly SourceText[]): readonly Finding[] {
  const manifests = files.filter(
    (file) => posix.basename(file.path) === "package.json" && !isOfOtherTool(file),
  );
  const versions = new Map<string, string | undefined>();
  const folders = new Map(packageRules.map(({ name, folder }) => [name, folder]));
  for (const file of manifests) {
    const { name, version } = readManifest(file);
    versions.set(name, version);
    if (file.path !== "package.json") folders.set(name, posix.dirname(file.path));
  }
  return manifests.flatMap((file) => {
    const manifest = readManifest(file);
    return [
      ...inManifest(manifest, versions),
      ...inOrder(file.path, manifest),
      ...inReferences(file.path, manifest, files, folders),
    ].map((message) => ({ path: file.path, line: 1, rule: "manifests-agree", message }));
  });
}

function inManifest(
  manifest: Manifest,
  versions: ReadonlyMap<string, string | undefined>,
): readonly string[] {
  const messages: string[] = [];
  if (manifest.type !== "module") messages.push('"type" must be "module"');
  if (manifest.license !== "Apache-2.0") messages.push('"license" must be "Apache-2.0"');
  for (const [name, range] of [...manifest.dependencies, ...manifest.devDependencies]) {
    // The root links to itself, so that the workspaces find it by its name.
    if (name === manifest.name && range === "file:.") continue;
    const own = versions.get(name);
    if (own !== undefined && range !== own) messages.push(`${name} is ${own} here, not ${range}`);
    if (!/^(npm:\S+@)?\d+\.\d+\.\d+/.test(range)) {
      messages.push(`${name}: pin one version, not ${range}`);
    }
  }
  return messages;
}

function inOrder(path: string, manifest: Manifest): readonly string[] {
  const rule = packageOf(path);
  if (rule === undefined) return [];
  const dependencies = [...manifest.dependencies.keys()];
  // Packages of this repository are bundled, so only development depends on them.
  const ours = [...dependencies, ...manifest.devDependencies.keys()].filter((name) =>
    packageNames.includes(name),
  );
  const foreign = dependencies.filter((name) => !packageNames.includes(name));
  const messages = ours
    .filter((name) => !rule.mayImport.includes(name))
    .map((name) => `${rule.name} may not depend on ${name}`);
  if (rule.mayUse !== undefined) {
    const refused = foreign.filter((name) => !rule.mayUse?.includes(name));
    messages.push(...refused.map((name) => `${rule.name} has no foreign dependencies: ${name}`));
  }
  if (manifest.name !== rule.name) messages.push(`the package is called ${rule.name}`);
  return messages;
}

/** The compiler first builds what a package depends on, so its references are its dependencies. */
function inReferences(
  path: string,
  manifest: Manifest,
  files: readonly SourceText[],
  folders: ReadonlyMap<string, string>,
): readonly string[] {
  const folder = posix.dirname(path);
  const config = files.find((file) => file.path === posix.join(folder, "tsconfig.json"));
  if (config === undefined || folder === ".") return [];
  const referred = readReferences(config).map((to) => posix.normalize(posix.join(folder, to)));
  const needed = [...folders]
    .filter(([name]) => manifest.dependencies.has(name) || manifest.devDependencies.has(name))
    .map(([, to]) => to);
  return [
    ...needed
      .filter((to) => !referred.includes(to))
      .map((to) => `tsconfig.json lacks a reference to ${to}`),
    ...referred
      .filter((to) => !needed.includes(to))
      .map((to) => `tsconfig.json refers to ${to}, which is no dependency`),
  ];
}
