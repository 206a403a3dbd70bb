import { expect, test } from "vitest";
import { brokenLinks } from "./broken-links.ts";

function found(html: string): readonly string[] {
  const files = { "index.html": '<h2 id="ü">', "media/x.txt": '<a href="no">', "a/b.html": html };
  return brokenLinks(new Map(Object.entries(files)));
}

test("brokenLinks accepts pages, anchors, other files, other sites, and links in code", () => {
  const targets = ["../", "../index.html#%C3%BC", "#", "../media/x.txt", "https://x.example/"];
  const links = targets.map((target) => `<a class="c" href="${target}">`);
  expect(found(`${links.join("")}<code>&lt;a href="no"&gt;</code>`)).toEqual([]);
});

test("brokenLinks names each missing page, anchor and picture once", () => {
  expect(found('<a href="c.md"><a href="c.md"><a href="#ü"><img src="d.png">')).toEqual([
    "a/b.html: c.md leads nowhere",
    "a/b.html: #ü leads nowhere",
    "a/b.html: d.png leads nowhere",
  ]);
});
