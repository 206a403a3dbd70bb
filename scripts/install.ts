import { resolve } from "node:path";
import { installInto } from "./install/application.ts";

// Installs the package of this clone in an application. This is no script of package.json, since `npm run`
// would pass the clone's settings on as variables, and those override the application's own .npmrc.
try {
  const [folder = "", ...others] = process.argv.slice(2);
  if (folder === "" || folder.startsWith("-") || others.length > 0) {
    throw new RangeError("usage: node scripts/install.ts FOLDER");
  }
  await installInto(resolve(folder));
} catch (error) {
  console.error(error instanceof Error ? error.message : error);
  process.exitCode = error instanceof RangeError ? 2 : 1;
}
