import { posix } from "node:path";
import { entryFiles, type ModuleLayers, moduleLayers } from "./module-layers.ts";
import { orderedImportsOf } from "./imports.ts";
import { type Finding, isShipped, type SourceText } from "./source.ts";

const layersFile = "scripts/tidy/module-layers.ts";

function modulesOf(name: string, layers: ModuleLayers): readonly string[] {
  return Object.keys(layers[name] ?? {});
}

/** The package of a source file, and its module as the module layers would name it. */
function placeOf(
  path: string,
  layers: ModuleLayers,
): { readonly name: string; readonly module: string } {
  const [, name = "", , ...below] = path.split("/");
  const file = below.join("/");
  const isInFolder =
    below.length > 1 || (modulesOf(name, layers).includes("./") && !entryFiles.includes(file));
  return { name, module: isInFolder ? `${posix.dirname(file)}/` : file };
}

/**
 * Unless its package is one folder, every file but the entry files has a module, and imports only from that
 * module and those above it.
 */
export function moduleOrder(
  file: SourceText,
  layers: ModuleLayers = moduleLayers,
): readonly Finding[] {
  if (!isShipped(file)) return [];
  const { path } = file;
  const { name, module } = placeOf(path, layers);
  const modules = modulesOf(name, layers);
  if (entryFiles.includes(module) || (modules.length === 0 && !module.endsWith("/"))) return [];
  const rule = "module-order";
  if (!modules.includes(module)) {
    return [{ path, line: 1, rule, message: `the file has no module in ${layersFile}` }];
  }
  const allowed = modules.slice(0, modules.indexOf(module) + 1);
  return orderedImportsOf(file).flatMap(({ target, line }) => {
    const other = placeOf(target, layers).module;
    if (allowed.includes(other)) return [];
    return [
      { path, line, rule, message: `${module} imports from ${other}, which is not above it` },
    ];
  });
}

/** Every module of the module layers has a file. */
export function modulesExist(
  files: readonly SourceText[],
  layers: ModuleLayers = moduleLayers,
): readonly Finding[] {
  if (!files.some(({ path }) => path === layersFile)) return [];
  const places = files.filter(isShipped).map(({ path }) => placeOf(path, layers));
  return Object.keys(layers).flatMap((name) =>
    modulesOf(name, layers)
      .filter((module) => !places.some((place) => place.name === name && place.module === module))
      .map((module) => {
        const message = `there is no code in packages/${name}/src/${module}`;
        return { path: layersFile, line: 1, rule: "modules-exist", message };
      }),
  );
}
