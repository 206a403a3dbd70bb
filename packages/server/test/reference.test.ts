// The manual's page on HTTP, compared with the routes and statuses that a server has.
import { ApiError, type ApiErrorCode } from "@quorate/client";
import {
  batchPath,
  jobActionPath,
  jobActions,
  listPaths,
  methods,
  resourceOf,
} from "@quorate/client/internal";
import { expect, onTestFinished, test } from "vitest";
import { codeIn, rowsIn, textOf, under } from "../../../scripts/reference/page.ts";
import { HttpFixture } from "./http-fixture.ts";

const page = textOf("docs/reference/http.md");

/** The methods of each documented path, with 1 for each parameter in the path. */
const documented = new Map<string, string[]>();
for (const [route = ""] of rowsIn(under(page, "Routes"))) {
  const [method = "", path = ""] = (codeIn(route)[0] ?? "").replace(/\{\w+\}/, "1").split(" ");
  const more = method === "GET" ? ["GET", "HEAD"] : [method];
  documented.set(path, [...(documented.get(path) ?? []), ...more]);
}

test("a server has each path of the reference, with exactly the methods that are listed", async () => {
  const http = await HttpFixture.start();
  onTestFinished(() => http.close());
  for (const [path, listed] of documented) {
    const response = await http.send("OPTIONS", path);
    await response.arrayBuffer();
    const allowed = response.headers.get("allow")?.split(", ").toSorted();
    expect([path, response.status, allowed]).toEqual([path, 405, listed.toSorted()]);
  }
});

test("the reference has every kind of resource, and every fixed path", () => {
  const paths = [...documented.keys()];
  const kinds = paths.flatMap((path) => resourceOf(path)?.kind ?? []);
  expect(new Set(kinds)).toEqual(new Set(Object.keys(methods)));

  // A second path to a known kind of resource shows only in the router's text.
  const router = textOf("packages/client/src/api/request.ts");
  const cases = [...router.matchAll(/\["(\/.*)", \{ kind/g)].map(([, path = ""]) => path);
  expect(cases).toContain("/v1/kv");
  const fixed = [
    ...cases,
    batchPath,
    ...Object.values(listPaths),
    ...jobActions.map(jobActionPath),
  ];
  expect(fixed.filter((path) => !documented.has(path))).toEqual([]);
});

test("the reference gives each error code that has a status of its own that status", () => {
  const source = textOf("packages/client/src/api/error.ts");
  const cases = source.slice(source.indexOf("function statusOf")).matchAll(/case "(\w+)":/g);
  const defined = [...cases]
    .map(([, code]) => new ApiError(code as ApiErrorCode, ""))
    // Only a client makes this error.
    .filter(({ code }) => code !== "bad_answer")
    .map(({ status, code }) => `${status} ${code}`);
  const setByHandlers = ["403 unauthenticated", "409 malformed"];
  const listed = rowsIn(under(page, "Errors")).flatMap(([status = "", text = ""]) =>
    codeIn(text)
      .filter((code) => /^[a-z_]+$/.test(code))
      .map((code) => `${status} ${code}`),
  );
  expect(new Set(listed)).toEqual(new Set([...defined, ...setByHandlers]));
});
