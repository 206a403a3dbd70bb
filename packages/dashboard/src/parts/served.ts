/** This script is in `assets/`. The address of the page itself may lack its final slash. */
const script = import.meta.url;

/** The address of `path` on the server of the page. */
export function besidePage(path: string): string {
  return new URL(`../${path}`, script).href;
}

/** Who serves the page: a node, an application that has mounted it, or a host of static files. */
export function servedBy(): "node" | "application" | "files" {
  const group = document.querySelector("meta[name=quorate-group]")?.getAttribute("content");
  return group === "here" ? "node" : group === "mounted" ? "application" : "files";
}
