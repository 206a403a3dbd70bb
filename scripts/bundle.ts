// The form of the bundle:
//
// - Subpaths share their chunks, so a process has each class once, and a command loads only what it needs.
// - Bundlers and browsers get ES modules. Node.js, Bun, Deno and Jest get CommonJS, since Jest cannot
//   `require` an ES module. Each tool gets one form for both `import` and `require`, since two would mean two
//   of each class and of each module's state.
// - The ES modules are made for tree shaking. Every declaration is marked as pure, and each bundled library
//   has a chunk of its own. Each `import()` becomes static, so that an application stays one file and loses
//   what it does not call. Only the CommonJS form loads code late.
// - The modules are not minified, so stack traces are readable without source maps. The programs that are
//   embedded as texts are minified, since a process keeps them on its heap, and a browser downloads the
//   dashboard. Those are the dashboard, with its own simulator, and the threads for passwords, SQLite and the store.
// - The client for S3 is loaded only for `s3://`, in a way that no bundler follows.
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
//   { name } = await import(…)`, except for `loadedOnCall` of bundle/chunks.ts. install/sizes.ts limits what
//   small programs may weigh in a bundle.
// - A bundled library goes into the `devDependencies` of the package that imports it. The build collects
//   its licence.
// - The script `prepare` builds the bundle. It is the only script that npm runs in all of these cases: at
//   `npm ci`, at `npm pack`, for a git URL, and for a dependency on the folder. npm 11 and 12 warn of a
//   tarball that has it, so install/project.ts packs without it. `allowScripts` lists the dependencies whose
//   install scripts npm is to skip.

// `npm run bundle`. It talks on standard error, since scripts read the output of `npm pack`, which runs it.
if (v8Flags.every((flag) => process.execArgv.includes(flag))) {
  await updateBundle(console.error);
} else {
  // The bundler's plugins make large syntax trees, which take less time with the flags for tools.
  const { ok } = await runScript(fileURLToPath(import.meta.url), [], { show: true });
  process.exitCode = ok ? 0 : 1;
}
