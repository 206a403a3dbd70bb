/**
 * Whenever the element that has the focus is removed, gives the focus to the nearest part of the page around
 * it that is left. The browser would give it to nothing, and a screen reader would lose its place.
 */
export function keepFocusNearby(): void {
  let path: HTMLElement[] = [];
  addEventListener("focusin", (event) => {
    path = event.composedPath().filter((target) => target instanceof HTMLElement);
  });
  new MutationObserver(() => {
    if (path[0]?.isConnected !== false || document.activeElement !== document.body) return;
    const part = path.find((each) => each.isConnected && each.matches("section, .side, main"));
    part?.setAttribute("tabindex", "-1");
    part?.focus({ preventScroll: true });
  }).observe(document.body, { childList: true, subtree: true });
}
