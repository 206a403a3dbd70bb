// Tries the manual's ways to install the package. Each function gets an empty folder, whose path has spaces.
import assert from "node:assert/strict";
import { mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { outputOf } from "../child.ts";
import { examplesIn } from "../examples.ts";
import { at, parseJson, textAt } from "../json.ts";
import { root } from "../tree.ts";
import { newestNpm, type Npm, typeCommands } from "./npm.ts";

const installer = `node "${join(root, "scripts/dist/install.js")}"`;

/** The line of the README that installs Quorate from a clone. */
function lineOfReadme(): string {
  const part = "scripts/dist/install.js";
  const lines = commandsIn("README.md", part).split("\n");
  return lines.find((line) => line.includes(part)) ?? "";
}

/** Follows the README with the newest npm, in a new clone of the last commit. That takes a build. */
export async function tryUnbuiltClone(folder: string): Promise<void> {
  const clone = await cloneInto(folder);
  await typeCommands(newestNpm, clone, lineOfReadme());
  assert.equal(await outputOf("git", ["status", "--short"], { folder: clone }), "");
  rmSync(clone, { recursive: true });
  await expectSelfContained(newestNpm, join(folder, "my-app"));
}

/** Installs the last commit by its git URL, with the newest npm. That takes a build. */
export async function installByGitUrl(folder: string): Promise<void> {
  writeFileSync(join(folder, "package.json"), "{}\n");
  await typeCommands(newestNpm, folder, commandsForGitUrl(root));
}

/** Tries all that depends on the version of npm and takes no build. */
export async function tryNpm(npm: Npm, folder: string): Promise<void> {
  // Versions of npm disagree about what a lock file must list.
  await typeCommands(npm, await cloneInto(folder), "npm ci --dry-run --ignore-scripts");
  const repository = await smallRepositoryIn(folder);
  await tryFromGitUrl(npm, repository, join(folder, "from-git"));
  await tryUpgrade(npm, repository, join(folder, "from-tarball"));
}

/** An application installs `repository` by its URL, and later changes to the tarball. */
async function tryFromGitUrl(npm: Npm, repository: string, application: string): Promise<void> {
  const isBuilt = "test -f node_modules/quorate/built";
  mkdirSync(application);
  if (npm.major < 12) {
    // This is the command in the README of 0.8.0.
    await typeCommands(npm, repository, `npm install --prefix "${application}" "git+file://$PWD"`);
    await typeCommands(npm, application, `${isBuilt}; rm -r node_modules package-lock.json`);
  }
  writeFileSync(join(application, "package.json"), "{}\n");
  await typeCommands(npm, application, `${commandsForGitUrl(repository)}\n${isBuilt}`);
  await typeCommands(npm, application, `npm ci; ${isBuilt}`);

  await typeCommands(npm, application, `rm .npmrc; ${installer} .`);
  await expectSelfContained(npm, application);
}

/** An application has the tarball of `repository`, whose name and version are those of the new tarball. */
async function tryUpgrade(npm: Npm, repository: string, application: string): Promise<void> {
  mkdirSync(application);
  writeFileSync(join(application, "package.json"), "{}\n");
  const install = `mv "$(npm pack --silent "${repository}")" quorate.tgz; npm install ./quorate.tgz`;
  await typeCommands(npm, application, `${install}; test -f node_modules/quorate/built`);

  // An upgrade that fails leaves the application as it was.
  await typeCommands(npm, application, "npm pkg set dependencies.missing=file:missing.tgz");
  await assert.rejects(typeCommands(npm, application, `${installer} .`), /missing\.tgz/);
  await typeCommands(npm, application, "npm pkg delete dependencies.missing; npm ci --cache cache");

  await typeCommands(npm, application, `${installer} .; test ! -f node_modules/quorate/built`);
  await expectSelfContained(npm, application);
}

/** The application can use Quorate, also after `npm ci` in another place and with an empty cache. */
async function expectSelfContained(npm: Npm, application: string): Promise<void> {
  const program = 'import { RaftNode } from "quorate"; new RaftNode(1, [1])';
  const use = `node --input-type=module --eval '${program}'; npx --offline quorate --version`;
  assert.match(await typeCommands(npm, application, use), /^\d+\.\d+\.\d+/m);
  const moved = `${application} moved`;
  renameSync(application, moved);
  await typeCommands(npm, moved, `rm -rf cache; npm ci --cache cache; ${use}`);
}

async function cloneInto(folder: string): Promise<string> {
  const clone = join(folder, "quorate");
  await outputOf("git", ["clone", "--quiet", root, clone]);
  return clone;
}

/** A repository with the package's name, version and scripts, whose build only writes the file `built`. */
async function smallRepositoryIn(parent: string): Promise<string> {
  const manifest = parseJson(readFileSync(join(root, "package.json"), "utf8"));
  const scripts = at(manifest, "scripts");
  const small = { name: "quorate", version: textAt(manifest, "version"), scripts };
  const text = JSON.stringify(small).replaceAll(textAt(scripts, "bundle") ?? "", "touch built");
  const folder = join(parent, "small");
  mkdirSync(folder);
  writeFileSync(join(folder, "package.json"), text);
  const author = ["-c", "user.name=test", "-c", "user.email=test@example.com"];
  const commit = [...author, "commit", "--no-gpg-sign", "--no-verify", "--message=first"];
  for (const words of [["init"], ["add", "."], commit]) await outputOf("git", words, { folder });
  return folder;
}

function commandsForGitUrl(repository: string): string {
  const commands = commandsIn("docs/start/tutorial.md", "git+file:");
  return commands.replace("/PATH/TO/quorate", () => repository);
}

/** The first block of shell commands in the page at `path` that contains `part`. */
function commandsIn(path: string, part: string): string {
  const blocks = examplesIn({ path, text: readFileSync(join(root, path), "utf8") });
  const block = blocks.find(({ language, code }) => language === "sh" && code.includes(part));
  assert.ok(block, `${path} has no commands with ${part}`);
  return block.code;
}
