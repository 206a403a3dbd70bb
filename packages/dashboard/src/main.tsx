import { render } from "preact";
import { isLiveTab } from "./live/view.tsx";
import { servedBy } from "./parts/served.ts";
import { App } from "./shell/app.tsx";
import { keepFocusNearby } from "./shell/focus.ts";
import { Router } from "./shell/route.ts";

const router = new Router(servedBy());
addEventListener("hashchange", () => router.follow());
addEventListener("dragover", (event) => event.preventDefault());
addEventListener("drop", (event) => take(event, event.dataTransfer));
addEventListener("paste", (event) => take(event, event.clipboardData));
keepFocusNearby();
router.follow();
render(<App router={router} />, document.body);

/** Opens what is dropped or pasted outside a field. Only a file replaces a live group. */
function take(event: Event, data: DataTransfer | null): void {
  const { target } = event;
  const [file, text] = [data?.files.item(0), data?.getData("text/plain") ?? ""];
  const { kind } = router.route.value;
  const isField = target instanceof Element && target.matches("input:not([type=file]), textarea");
  if (!file && (isField || text.trim() === "" || isLiveTab(kind))) return;
  event.preventDefault();
  router.open(file ?? new Blob([text]), file?.name ?? "the text");
}
