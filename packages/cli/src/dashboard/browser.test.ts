import { expect, test } from "vitest";
import { browserCommand } from "./browser.ts";

test.for([
  ["linux", { BROWSER: "firefox" }, "firefox"],
  ["darwin", { BROWSER: "firefox", SSH_CONNECTION: "1" }, "firefox"],
  ["linux", { BROWSER: "", DISPLAY: ":0" }, "xdg-open"],
  ["freebsd", { WAYLAND_DISPLAY: "wayland-0" }, "xdg-open"],
  ["linux", {}, undefined],
  ["darwin", {}, "open"],
  ["darwin", { SSH_CONNECTION: "1" }, undefined],
  ["win32", {}, "rundll32"],
] as const)("browserCommand on %s with %j is %s", ([platform, env, program]) => {
  expect(browserCommand(platform, env)?.[0]).toBe(program);
});
