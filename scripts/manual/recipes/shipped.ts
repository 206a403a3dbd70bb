import { readFileSync } from "node:fs";
import { join } from "node:path";
import { root } from "../../tree.ts";

/** The folder of the recipes, from the root of the repository. */
export const recipes = "examples/recipes";

/** The text of a file in that folder. */
export function shipped(name: string): string {
  return readFileSync(join(root, recipes, name), "utf8");
}
