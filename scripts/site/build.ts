import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join, relative } from "node:path";
import { Application, ReflectionKind, type TypeDocOptions, TSConfigReader } from "typedoc";
import { specifierOf, stemOf, subpaths } from "../bundle/subpaths.ts";
import { format } from "../tidy.ts";
import { linksResolve, pathsExist } from "../tidy/links.ts";
import { readTree, root, scratchFolder } from "../tree.ts";
import { brokenLinks } from "./broken-links.ts";
import { type Chapter, chaptersOf, homePath, indexPaths, linkedFiles } from "./pages.ts";
import { searchBySection } from "./search.ts";

type Input = (path: string, content: string | Uint8Array) => string;

const reference = "Reference";
const unlisted = "More";

const look: TypeDocOptions = {
  name: "Quorate",
  logLevel: "Warn",
  // The stage `types` does that.
  skipErrorChecking: true,
  excludeExternals: true,
  excludeInternal: true,
  // Sources are named, but have no address: `render` takes these links away.
  disableGit: true,
  sourceLinkTemplate: "{path}",
  displayBasePath: root,
  jsDocCompatibility: { defaultTag: false },
  useFirstParagraphOfCommentAsSummary: true,
  sortEntryPoints: false,
  groupOrder: ["Functions", "Classes", "Constructors", "Properties", "Accessors", "Methods", "*"],
  defaultCategory: reference,
  navigation: { includeCategories: true, includeFolders: false },
  visibilityFilters: {},
  headings: { readme: false },
  customCss: join(root, "scripts/site/style.css"),
  searchInComments: true,
  searchInDocuments: true,
  highlightLanguages: [
    "ts",
    "sh",
    "html",
    "json",
    "jsonl",
    "yaml",
    "toml",
    "ini",
    "sql",
    "proto",
    "dockerfile",
  ],
  ignoredHighlightLanguages: ["hex", "hexdump"],
  validation: { notExported: false, notDocumented: true },
  requiredToBeDocumented: ["Class", "Function", "Interface", "TypeAlias", "Variable"],
};

/** Builds the site into `outDir`. Resolves with what is wrong with it. */
export async function buildSite(outDir: string): Promise<readonly string[]> {
  const tree = readTree();
  const listed = [...indexPaths, ...listedChapters().map(({ path }) => path)];
  const problems = [
    ...linksResolve(tree).map(format),
    ...pathsExist(tree).map(format),
    ...tree
      .filter(({ path }) => /^docs\/.*\.md$/.test(path) && !listed.includes(path))
      .map(({ path }) => `neither ${indexPaths.join(" nor ")} has a row for ${path}`),
  ];
  if (problems.length > 0) return problems;

  // Inside the repository, so that packages can be resolved, and among the builds, so that git ignores it.
  const folder = mkdtempSync(join(scratchFolder(), "site-"));
  const input: Input = (path, content) => {
    mkdirSync(dirname(join(folder, path)), { recursive: true });
    writeFileSync(join(folder, path), content);
    return join(folder, path).replaceAll("\\", "/");
  };
  try {
    const isClean = await render({ ...look, ...pages(input), ...entries(input) }, outDir);
    return isClean ? brokenLinks(filesIn(outDir)) : ["TypeDoc has the complaints above"];
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

/** Copies of the pages, with front matter that GitHub would show if the pages had it. */
function pages(input: Input): TypeDocOptions {
  const files = linkedFiles(root);
  const chapters = [...listedChapters()];
  for (const [path, content] of files) {
    input(path, content);
    if (path.endsWith(".md") && path !== homePath && !chapters.some((one) => one.path === path)) {
      chapters.push({ path, title: path.replace(/(\/README)?\.md$/, ""), section: unlisted });
    }
  }
  const [first = "", ...sections] = new Set(chapters.map(({ section }) => section));
  const links = subpaths.map(
    (subpath) => `{@link ${specifierOf(subpath)}! | ${specifierOf(subpath)}}`,
  );
  const home = String(files.get(homePath)).replace(
    /^## /m,
    `## ${reference}\n\n${links.join(" · ")}\n\n$&`,
  );
  return {
    readme: input(homePath, home),
    categoryOrder: [first, reference, ...sections, "*"],
    projectDocuments: chapters.map(({ path, title, section }) => {
      const front = `title: ${JSON.stringify(title)}\ncategory: ${JSON.stringify(section)}`;
      return input(path, `---\n${front}\n---\n${String(files.get(path))}`);
    }),
  };
}

/** A module for each subpath, which has its name and its exports. */
function entries(input: Input): TypeDocOptions {
  const entryPoints = subpaths.map((subpath) => {
    const code = `export * from ${JSON.stringify(join(root, subpath.source))};`;
    return input(`${stemOf(subpath)}.ts`, `/** @module ${specifierOf(subpath)} */\n${code}`);
  });
  const config = {
    extends: join(root, "tsconfig.base.json"),
    compilerOptions: { types: ["node"], composite: false },
    files: entryPoints,
  };
  return { entryPoints, tsconfig: input("tsconfig.json", JSON.stringify(config)) };
}

/** Resolves with whether TypeDoc had nothing to complain of. */
async function render(options: TypeDocOptions, outDir: string): Promise<boolean> {
  const app = await Application.bootstrap(options, [new TSConfigReader()]);
  searchBySection(app);
  const project = await app.convert();
  if (project === undefined) return false;
  // oxlint-disable-next-line typescript/no-unsafe-enum-assignment -- TypeDoc declares this mask as a number
  for (const member of project.getReflectionsByKind(ReflectionKind.All)) {
    if (member.isDeclaration() || member.isSignature()) {
      for (const source of member.sources ?? []) delete source.url;
    }
  }
  app.validate(project);
  await app.generateDocs(project, outDir);
  return !app.logger.hasErrors() && !app.logger.hasWarnings();
}

function listedChapters(): readonly Chapter[] {
  return indexPaths.flatMap((path) => chaptersOf(textAt(path)));
}

function textAt(path: string): string {
  return readFileSync(join(root, path), "utf8");
}

function filesIn(folder: string): ReadonlyMap<string, string> {
  return new Map(
    readdirSync(folder, { recursive: true, withFileTypes: true })
      .filter((entry) => entry.isFile())
      .map(({ parentPath, name }) => join(parentPath, name))
      .map((path) => [relative(folder, path).replaceAll("\\", "/"), readFileSync(path, "utf8")]),
  );
}
