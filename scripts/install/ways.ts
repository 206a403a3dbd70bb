// Tries the manual's ways to install the package. Each function gets an empty folder, whose path has spaces.
import assert from "node:assert/strict";
import { mkdirSync, mkdtempSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { outputOf } from "../child.ts";
import { examplesIn } from "../examples.ts";
import { at, parseJson, textAt } from "../json.ts";
import { node24 } from "../platforms/runtimes.ts";
import { root } from "../tree.ts";
import { commandToGet, newestNpm, type Npm, npm11, typeCommands } from "./npm.ts";

const otherWays = "docs/internals/installing.md";
const installer = `node "${join(root, "scripts/install.ts")}"`;

/** npm warns of the script `prepare` of a git URL, of a folder, and of what `npm pack` has made. */
const ofPrepare = /^npm warn install-scripts/;

/** This command succeeds only if the application in the current folder can load Quorate. */
const load = `node --input-type=module --eval 'import { RaftNode } from "quorate"; new RaftNode(1, [1])'`;

/** The line of the README that installs Quorate from a clone. */
function lineOfReadme(): string {
  const part = "scripts/install.ts";
  const lines = commandsIn("README.md", part).split("\n");
  return lines.find((line) => line.includes(part)) ?? "";
}

/** Follows the README in a new clone of the last commit. That takes a build. */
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
  await typeCommands(newestNpm, folder, commandsForGitUrl(root, "allow-git"), ofPrepare);
}

/** Installs the last commit with pnpm, by its git URL and then as a tarball. That takes a build. */
export async function tryPnpm(folder: string): Promise<void> {
  const pnpm = await commandToGet("pnpm@12.32.0");
  const own = `export XDG_DATA_HOME="$PWD/data" XDG_CACHE_HOME="$PWD/cache"`;
  const type = (commands: string): Promise<string> =>
    typeCommands(newestNpm, folder, `${pnpm}; ${own}; ${commands}\n${load}`);
  writeFileSync(join(folder, "package.json"), "{}\n");
  await type(commandsForGitUrl(root, "pnpm add"));
  await type(`pnpm remove quorate; pnpm add "./$(npm pack --silent "${root}")"`);
}

/** Yarn 1 cannot build the repository. It must fail at a git URL, and not install a package without code. */
export async function tryYarn1(folder: string): Promise<void> {
  const yarn = await commandToGet("yarn@1.22.22");
  const add = (what: string): Promise<string> =>
    typeCommands(newestNpm, folder, `${yarn}; yarn add --cache-folder cache "${what}"`);
  writeFileSync(join(folder, "package.json"), "{}\n");
  await assert.rejects(add(`git+file://${root}`), /Workspaces can only be enabled/);
  await add(`./$(npm pack --silent "${root}")`);
  await typeCommands(newestNpm, folder, load);
}

/** A Node.js that is too old is told so: by the package that `folder` has installed, and in a clone. */
export async function tryOlderNode(folder: string): Promise<void> {
  const older = `export PATH="${dirname(await node24.program())}:$PATH"`;
  const refusal = /needs Node\.js (>=26|26 or newer), and this is 24\./;
  const commands = ["npx --no-install quorate --version", load, `node --eval 'require("quorate")'`];
  for (const command of commands) {
    await assert.rejects(typeCommands(npm11, folder, `${older}; ${command}`), refusal);
  }
  const clone = await cloneInto(folder);
  await assert.rejects(typeCommands(npm11, clone, `${older}; npm ci`), /EBADDEVENGINES.*>=26/);
}

/** Tries all that depends on the version of npm and takes no build. */
export async function tryNpm(npm: Npm, folder: string): Promise<void> {
  // Versions of npm disagree about what a lock file must list.
  await typeCommands(npm, await cloneInto(folder), "npm ci --dry-run --ignore-scripts");
  const repository = await smallRepositoryIn(folder);
  await tryFromGitUrl(npm, repository, join(folder, "from-git"));
  await tryUpgrade(npm, repository, join(folder, "from-tarball"));
  await tryFromFolder(npm, repository, folder);
}

/** An application installs `repository` by its URL, and later changes to the tarball. */
async function tryFromGitUrl(npm: Npm, repository: string, application: string): Promise<void> {
  const isBuilt = "test -f node_modules/quorate/built";
  mkdirSync(application);
  if (npm.major < 12) {
    // This is the command in the README of 0.8.0.
    const install = `npm install --prefix "${application}" "git+file://$PWD"`;
    await typeCommands(npm, repository, install, ofPrepare);
    await typeCommands(npm, application, `${isBuilt}; rm -r node_modules package-lock.json`);
  }
  writeFileSync(join(application, "package.json"), "{}\n");
  const commands = commandsForGitUrl(repository, "allow-git");
  await typeCommands(npm, application, `${commands}\n${isBuilt}; npm ci; ${isBuilt}`, ofPrepare);

  // The negation overrides any rule of the developer's own.
  const change = `rm .npmrc; echo '!*.tgz' > .gitignore; ${installer} .`;
  assert.doesNotMatch(await typeCommands(npm, application, change), /git ignores/);
  await expectSelfContained(npm, application);
}

/** Applications depend on a clone of `repository`, and get its new code when they install after an update. */
async function tryFromFolder(npm: Npm, repository: string, parent: string): Promise<void> {
  const link = "(cd vendor/quorate; npm link); npm link quorate";
  const approve = npm.major < 12 ? "" : commandsIn(otherWays, "install-scripts approve");
  const ways = [
    { first: `npm install ./vendor/quorate; ${approve}`, again: "npm ci" },
    { first: "echo install-links=true > .npmrc; npm install ./vendor/quorate", again: "npm ci" },
    { first: "npm pkg set 'workspaces[0]=vendor/quorate'; npm install", again: "npm ci" },
    // npm 12 runs no script of a linked package.
    ...(npm.major < 12 ? [{ first: link, again: link }] : []),
  ];
  for (const { first, again } of ways) {
    const application = mkdtempSync(join(parent, "from-folder-"));
    const commands = [
      `export npm_config_prefix="$PWD/global" npm_config_cache="$PWD/cache"`,
      `mkdir -p global/lib; echo {} > package.json; git clone --quiet "${repository}" vendor/quorate`,
      first,
      "echo updated > vendor/quorate/source",
      again,
      "cat node_modules/quorate/built",
    ].join("\n");
    assert.match(await typeCommands(npm, application, commands, ofPrepare), /^updated$/m, first);
  }
}

/** An application has the tarball of `repository`, whose name and version are those of the new tarball. */
async function tryUpgrade(npm: Npm, repository: string, application: string): Promise<void> {
  mkdirSync(application);
  writeFileSync(join(application, "package.json"), "{}\n");
  const install = `mv "$(npm pack --silent "${repository}")" quorate.tgz; npm install ./quorate.tgz`;
  await typeCommands(npm, application, `${install}; test -f node_modules/quorate/built`, ofPrepare);

  // An upgrade that fails leaves the application as it was.
  await typeCommands(npm, application, "npm pkg set dependencies.missing=file:missing.tgz");
  await assert.rejects(typeCommands(npm, application, `${installer} .`), /missing\.tgz/);
  await typeCommands(
    npm,
    application,
    "npm pkg delete dependencies.missing; npm ci --cache cache",
    ofPrepare,
  );

  // The installer warns that git ignores the tarball, and its advice helps.
  await typeCommands(npm, application, "git init; echo '*.tgz' > .gitignore");
  const output = await typeCommands(
    npm,
    application,
    `${installer} .; test ! -f node_modules/quorate/built`,
  );
  const [, advice] = /^Warning: git ignores quorate\.tgz.*: (git .*)/m.exec(output) ?? [];
  assert.ok(advice !== undefined, output);
  assert.equal(await typeCommands(npm, application, `${advice}; git ls-files`), "quorate.tgz\n");
  await expectSelfContained(npm, application);
}

/** The application can use Quorate, also after `npm ci` in another place and with an empty cache. */
async function expectSelfContained(npm: Npm, application: string): Promise<void> {
  const use = `${load}; npx --no-install quorate --version`;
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

/** A repository with the package's name, version and scripts, whose build copies `source` to `built`. */
async function smallRepositoryIn(parent: string): Promise<string> {
  const manifest = parseJson(readFileSync(join(root, "package.json"), "utf8"));
  const scripts = at(manifest, "scripts");
  const small = { name: "quorate", version: textAt(manifest, "version"), scripts };
  const text = JSON.stringify(small).replaceAll(textAt(scripts, "bundle") ?? "", "cp source built");
  const folder = join(parent, "small");
  mkdirSync(folder);
  writeFileSync(join(folder, "package.json"), text);
  writeFileSync(join(folder, "source"), "first\n");
  const author = ["-c", "user.name=test", "-c", "user.email=test@example.com"];
  const commit = [...author, "commit", "--no-gpg-sign", "--no-verify", "--message=first"];
  for (const words of [["init"], ["add", "."], commit]) await outputOf("git", words, { folder });
  return folder;
}

function commandsForGitUrl(repository: string, part: string): string {
  return commandsIn(otherWays, part).replaceAll("/PATH/TO/quorate", () => repository);
}

/** The first block of shell commands in the page at `path` that contains `part`. */
function commandsIn(path: string, part: string): string {
  const blocks = examplesIn({ path, text: readFileSync(join(root, path), "utf8") });
  const block = blocks.find(({ language, code }) => language === "sh" && code.includes(part));
  assert.ok(block, `${path} has no commands with ${part}`);
  return block.code;
}
