import { fileURLToPath } from "node:url";
import { updateBundle } from "./bundle/update.ts";
import { runScript } from "./child.ts";
import { v8Flags } from "./suite/v8-flags.ts";

// The rules of the bundle:
//
// - The library uses neither `import.meta` nor `await` at a top level, since it also ships as CommonJS and
//   is bundled into applications. What it would read from a file is embedded (bundle/embedded.ts). The
//   package has each large text once, as an ES module.
// - At its top level, a module of the library only declares names. A bundler may drop each one that is
//   unused, so no declaration may be there for its side effect. Code that is loaded late is written `const
//   { name } = await import(…)`. install/sizes.ts limits what small programs may weigh in a bundle.
// - A bundled library goes into the `devDependencies` of the package that imports it. The build collects
//   its licence.
// - The package has no script `prepare`, since npm 11 and 12 warn of a tarball that has one. The bundle is
//   built by `postprepare`, which npm runs at `npm ci` and for a git URL, and by `prepack`. `allowScripts`
//   lists the dependencies whose install scripts npm is to skip.

// `npm run bundle`. It talks on standard error, since scripts read the output of `npm pack`, which runs it.
if (v8Flags.every((flag) => process.execArgv.includes(flag))) {
  await updateBundle(console.error);
} else {
  // The bundler's plugins make large syntax trees, which take less time with the flags for tools.
  const { ok } = await runScript(fileURLToPath(import.meta.url), [], { show: true });
  process.exitCode = ok ? 0 : 1;
}
