import { execFile } from "node:child_process";
import {
  existsSync,
  lstatSync,
  mkdtempSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { createRequire } from "node:module";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import packaged from "@sparticuz/chromium";

/** The argument for `chromium.launch` of playwright-core. */
export interface ChromiumOptions {
  readonly executablePath?: string;
  readonly channel?: string;
  readonly args: string[];
  readonly env?: NodeJS.ProcessEnv;
}

const run = promisify(execFile);

const quiet = [
  "--disable-background-networking",
  "--disable-component-update",
  "--disable-sync",
  "--no-first-run",
];

/** The first two would hide faults of a page. With the third, the browser ends with its first page. */
const unwanted = new Set([
  "--disable-web-security",
  "--allow-running-insecure-content",
  "--single-process",
]);

/** To draw on an emulated graphics processor takes many times as long as to draw without one. */
const emulatesGpu = /gpu|swiftshader|--use-gl/;

/** How to start `CHROME_BIN`, or else the Chromium from npm, or else, where that has no build, Chrome. */
export async function chromiumOptions(): Promise<ChromiumOptions> {
  const given = process.env["CHROME_BIN"] ?? "";
  if (given !== "") return { executablePath: given, args: quiet };
  if (process.platform !== "linux" || process.arch !== "x64") {
    return { channel: "chrome", args: quiet };
  }
  const folder = await unpacked();
  const executablePath = join(folder, "chromium");
  const libraries = await run(executablePath, ["--version"], { timeout: 60_000 }).then(
    () => ({}),
    () => ({ LD_LIBRARY_PATH: join(folder, "al2023/lib") }),
  );
  return {
    executablePath,
    args: [
      ...packaged.args.filter((arg) => !unwanted.has(arg) && !emulatesGpu.test(arg)),
      "--disable-gpu",
      ...quiet,
    ],
    env: { ...process.env, ...libraries, FONTCONFIG_FILE: join(folder, "fonts.conf") },
  };
}

/** The folder with the browser. It gets its name when it is complete, since others may be waiting for it. */
async function unpacked(): Promise<string> {
  const module = createRequire(import.meta.url).resolve("@sparticuz/chromium");
  const manifest = readFileSync(join(module, "../../package.json"), "utf8");
  const [, version = ""] = /"version": *"([^"]+)"/.exec(manifest) ?? [];
  const user = process.getuid?.() ?? 0;
  const folder = join(tmpdir(), `quorate-chromium-${version}-${user}`);
  if (!existsSync(folder)) {
    const scratch = mkdtempSync(`${folder}-`);
    try {
      // The package unpacks into the temporary folder of its process, and nowhere else.
      const program = "const m = require(process.argv[1]); (m.default ?? m).executablePath()";
      await run(process.execPath, ["--eval", program, module], {
        // The second variable makes it add the libraries that a bare machine lacks.
        env: { TMPDIR: scratch, AWS_EXECUTION_ENV: "nodejs20.x" },
        timeout: 300_000,
      });
      writeFileSync(join(scratch, "fonts.conf"), fontsIn(folder));
      renameSync(scratch, folder);
    } catch (error) {
      rmSync(scratch, { recursive: true, force: true });
      if (!existsSync(folder)) throw error;
    }
  }
  if (lstatSync(folder).uid !== user) throw new Error(`${folder} belongs to another user`);
  return folder;
}

/** The fonts of the machine, which may have none, and those that come with the browser. */
function fontsIn(folder: string): string {
  return `<fontconfig>
  <include ignore_missing="yes">/etc/fonts/fonts.conf</include>
  <dir>${folder}/fonts</dir>
  <cachedir>${folder}/font-cache</cachedir>
</fontconfig>
`;
}
