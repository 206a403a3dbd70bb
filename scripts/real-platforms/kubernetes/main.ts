import { cpSync, mkdirSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { newProject, pack } from "../../install/project.ts";
import { ProcessGroup } from "../../processes/group.ts";
import { clientVersion } from "../../processes/minio.ts";
import { root } from "../../tree.ts";
import { baseImage, writeImage } from "../images.ts";
import { demandRoot, runConfined } from "../namespaces.ts";
import { debianProgram } from "../programs.ts";
import { programFolders } from "./programs.ts";

// Tries the three shipped manifests on a real Kubernetes, with the package as it was last built.
//
//   npm run test:all -- --only kubernetes
//   node scripts/real-platforms/kubernetes/main.ts --only drain   # the first deploy, and these steps
//
// `inside.ts` has the steps, and `cluster.ts` says what the cluster consists of.

/** Fills `folder` with a user's project that has installed the package, and with the archives of the images. */
async function prepare(folder: string, scratch: string): Promise<void> {
  const [project, images] = [join(folder, "project"), join(folder, "images")];
  const tarballs = await pack(["."], join(scratch, "tarballs"));
  await newProject(project, [...tarballs, `@aws-sdk/client-s3@${clientVersion}`]);
  cpSync(join(root, "scripts/real-platforms/kubernetes/app.mjs"), join(project, "app.mjs"));
  cpSync(join(root, "scripts/real-platforms/sqlite.mjs"), join(project, "sqlite.mjs"));
  mkdirSync(images);

  // The user's terminal takes Node.js and npm from this layer too.
  const base = await baseImage(join(folder, "base"));
  const [application, pause] = [join(scratch, "application"), join(scratch, "pause")];
  cpSync(project, join(application, "app"), { recursive: true, verbatimSymlinks: true });
  // One image serves all manifests, so it also has the command on its path, as the servers' image does.
  mkdirSync(join(application, "usr/local/bin"), { recursive: true });
  symlinkSync("/app/node_modules/.bin/quorate", join(application, "usr/local/bin/quorate"));
  await writeImage(join(images, "quorate.tar"), {
    names: ["registry.example/app:1", "registry.example/quorate:1"],
    layers: [...base.layers, application],
    config: {
      Env: [...(base.config.Env ?? []), "npm_config_update_notifier=false"],
      WorkingDir: "/app",
    },
  });

  cpSync(await debianProgram("tini", "tini-static"), join(pause, "tini"));
  cpSync(await debianProgram("busybox-static", "busybox"), join(pause, "sleep"));
  await writeImage(join(images, "pause.tar"), {
    names: ["registry.example/pause:1"],
    layers: [pause],
    config: { Entrypoint: ["/tini", "--", "/sleep", "1000d"] },
  });
}

demandRoot();
const path = await programFolders();
const ok = await ProcessGroup.with(async (processes) => {
  const folder = processes.directory();
  await prepare(folder, processes.directory());
  return runConfined(processes, {
    module: new URL("inside.ts", import.meta.url),
    args: process.argv.slice(2),
    folder,
    path: [join(folder, "base/usr/local/bin"), ...path],
    print: console.log,
  });
});
process.exitCode = ok ? 0 : 1;
