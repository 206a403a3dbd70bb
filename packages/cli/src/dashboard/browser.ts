import { spawn } from "node:child_process";

/** The program that opens a link for the user, and its first arguments; undefined without a screen. */
export function browserCommand(
  platform: NodeJS.Platform,
  env: NodeJS.ProcessEnv,
): readonly [program: string, ...args: string[]] | undefined {
  const { BROWSER = "", DISPLAY = "", WAYLAND_DISPLAY = "", SSH_CONNECTION = "" } = env;
  if (BROWSER !== "") return [BROWSER];
  if (platform !== "darwin" && platform !== "win32") {
    return DISPLAY === "" && WAYLAND_DISPLAY === "" ? undefined : ["xdg-open"];
  }
  if (SSH_CONNECTION !== "") return undefined;
  // `start` exists only in a shell, which would end the link at its first `&`.
  return platform === "darwin" ? ["open"] : ["rundll32", "url.dll,FileProtocolHandler"];
}

/** Opens `link` in the user's browser, which outlives this process. Calls `onFailure` if none opens. */
export function openBrowser(link: string, onFailure: (reason: string) => void): void {
  const command = browserCommand(process.platform, process.env);
  if (command === undefined) {
    onFailure("there is no screen");
    return;
  }
  const [program, ...args] = command;
  spawn(program, [...args, link], { detached: true, stdio: "ignore" })
    .once("error", (error) => onFailure(error.message))
    .once("exit", (status) => {
      if (status !== 0) onFailure(`${program} failed`);
    })
    .unref();
}
