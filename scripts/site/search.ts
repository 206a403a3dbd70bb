import {
  type Application,
  Comment,
  DocumentReflection,
  IndexEvent,
  KindRouter,
  type RouterTarget,
} from "typedoc";
import { headingsIn } from "../tidy/links.ts";
import { siteAnchor } from "./pages.ts";

/** The text of a page from one heading to the next. It exists only as a result of the search. */
class Section extends DocumentReflection {
  readonly anchor: string;

  constructor(page: DocumentReflection, title: string, anchor: string, text: string) {
    super(title, page, [{ kind: "text", text }], {});
    this.anchor = anchor;
  }
}

class SectionRouter extends KindRouter {
  override getFullUrl(target: RouterTarget): string {
    return target instanceof Section && target.parent !== undefined
      ? `${super.getFullUrl(target.parent)}#${target.anchor}`
      : super.getFullUrl(target);
  }
}

/** Makes the search lead to the section that has the words. TypeDoc would only name the page. */
export function searchBySection(app: Application): void {
  app.renderer.defineRouter("sections", SectionRouter);
  app.options.setValue("router", "sections");
  app.renderer.on(IndexEvent.PREPARE_INDEX, (event) => {
    // A name has 10. With the default of 1, names with one of the words would hide a guide with all.
    event.searchFieldWeights["document"] = 5;
    event.searchResults = event.searchResults.flatMap<(typeof event.searchResults)[number]>(
      (result) => (result.isDocument() ? sectionsOf(result) : [result]),
    );
  });
}

function sectionsOf(page: DocumentReflection): readonly Section[] {
  const text = Comment.combineDisplayParts(page.content);
  const lines = text.split("\n");
  return headingsIn(text).map(({ index, title, anchor }, at, all) => {
    const body = lines.slice(index, all[at + 1]?.index).join("\n");
    return new Section(page, title, siteAnchor(anchor), body);
  });
}
