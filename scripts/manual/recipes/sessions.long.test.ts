import { once } from "node:events";
import type { AddressInfo } from "node:net";
import express from "express";
import session from "express-session";
import { expect, onTestFinished, test, vi } from "vitest";
import { SessionStore } from "../../../examples/recipes/sessions.ts";
import { fetchFresh } from "../../processes/fetch.ts";
import { testProcesses } from "../../processes/of-test.ts";
import { emptyProject, inProject, saveFiles } from "../project.ts";
import { recipeGroup } from "./group.ts";
import { shipped } from "./shipped.ts";

/** An application whose sessions last a minute. A request to `/slow` waits for `meanwhile`. */
function application(store: session.Store, meanwhile: () => Promise<unknown>) {
  const options = { secret: "s", resave: false, saveUninitialized: false, rolling: true };
  return express()
    .use(session({ store, cookie: { maxAge: 60_000 }, ...options }))
    .get("/login/:user", (request, _, next) => {
      Object.assign(request.session, request.params).save(next);
    })
    .get("/login/:user", (request, _, next) => {
      if (!("slow" in request.query)) return next();
      Object.assign(request.session, { page: "welcome" });
      void meanwhile().then(() => next());
    })
    .get("/expires/:json", (request, _, next) => {
      const expires: unknown = JSON.parse(request.params.json);
      Object.assign(request.session.cookie, {
        expires: typeof expires === "number" ? new Date(Date.now() + expires) : expires,
      });
      request.session.save(next);
    })
    .get("/logout", (request, response) => {
      request.session.destroy(() => response.end());
    })
    .use("/slow", (_request, _response, next) => meanwhile().then(() => next()))
    .get("/slow/reload", (request, _, next) => {
      request.session.reload(() => void meanwhile().then(() => next()));
    })
    .get("/slow/:page", (request, _, next) => {
      Object.assign(request.session, request.params);
      next();
    })
    .use((request, response) => {
      response.send("user" in request.session ? request.session.user : "nobody");
    });
}

/** Three instances, at `/0` to `/2`, and a browser that has logged in at the first. */
async function loggedIn() {
  const group = await recipeGroup();
  // Cookies are dated with `Date.now`, which must follow the group's virtual time.
  const now = vi.spyOn(Date, "now").mockImplementation(() => group.now);
  const meanwhile = vi.fn<() => Promise<unknown>>();
  const balancer = express();
  for (const [instance, store] of group.stores.entries()) {
    balancer.use(`/${instance}`, application(new SessionStore(store), meanwhile));
  }
  const server = balancer.listen(0, "127.0.0.1");
  onTestFinished(() => {
    server.close();
    now.mockRestore();
  });
  await once(server, "listening");
  const { port } = server.address() as AddressInfo;
  let cookie = "";
  const visit = async (path: string) => {
    const response = await fetchFresh(`http://127.0.0.1:${port}${path}`, { headers: { cookie } });
    cookie = response.headers.get("set-cookie")?.split(";")[0] ?? cookie;
    const text = await response.text();
    return response.ok ? text : response.status;
  };
  await visit("/0/login/ann");
  // The cookie has the id between a prefix and its signature.
  const [, id = ""] = /=s:([^.]+)\./.exec(decodeURIComponent(cookie)) ?? [];
  return { group, visit, meanwhile, id };
}

test("a session outlasts its instance, and ends a minute after its last request", async () => {
  const { group, visit } = await loggedIn();
  await group.crash(0);
  for (const path of ["/1", "/2", "/1"]) {
    await group.advance("50s");
    expect(await visit(path)).toBe("ann");
  }
  await group.advance("62s");
  expect(await visit("/2")).toBe("nobody");
  expect(await group.stores[1].count("sessions/")).toBe(0);
});

test("a session follows each kind of value in cookie.expires", async () => {
  const { group, visit } = await loggedIn();
  const centuryMs = 100 * 365 * 24 * 3_600_000;
  for (const expires of [false, null, centuryMs]) {
    expect(await visit(`/0/expires/${expires}`)).toBe("ann");
    await group.advance("62s");
    expect(await visit("/1")).toBe("ann");
  }
  await visit("/0/expires/-1000");
  await group.advance("2s");
  expect(await visit("/1")).toBe("nobody");
});

/** It logs in with a cookie that lasts until the browser is closed, and returns a moment later. */
const browserSession = `
  import { once } from "node:events";
  import { setTimeout } from "node:timers/promises";
  import express from "express";
  import session from "express-session";
  import { defaultStore } from "quorate";
  import { SessionStore } from "./sessions.ts";
  const store = new SessionStore(await defaultStore());
  const server = express()
    .use(session({ store, secret: "s", resave: false, saveUninitialized: false }))
    .get("/login", ({ session }, _, next) => {
      session.cookie.expires = false;
      Object.assign(session, { user: "ann" }).save(next);
    })
    .use(({ session }, response) => response.set("connection", "close").send(session.user ?? "nobody"))
    .listen(0, "127.0.0.1");
  await once(server, "listening");
  const url = "http://127.0.0.1:" + server.address().port;
  const [cookie] = (await fetch(url + "/login")).headers.get("set-cookie").split(";");
  await setTimeout(2000);
  console.log("user:", await (await fetch(url, { headers: { cookie } })).text());`;

test("a real process keeps a session whose cookie.expires is false", async () => {
  const processes = testProcesses();
  const folder = emptyProject(processes);
  saveFiles(new Map([["sessions.ts", { code: shipped("sessions.ts") }]]), folder);
  const app = processes.node(
    ["--input-type=module", "--eval", browserSession],
    inProject(folder, { QUORATE_DISCOVER: "local" }),
  );
  expect(await app.printed(/^user: (.*)\n/m, 120_000)).toBe("ann");
});

test("a slow request that only reads undoes neither a change nor a logout", async () => {
  const { visit, meanwhile } = await loggedIn();
  meanwhile.mockImplementation(() => visit("/1/login/bob"));
  expect([await visit("/0/slow"), await visit("/2")]).toEqual(["ann", "bob"]);
  meanwhile.mockImplementation(() => visit("/1/logout"));
  expect([await visit("/0/slow"), await visit("/2")]).toEqual(["bob", "nobody"]);
});

test("a slow request that changes its session does not undo a logout", async () => {
  const { group, visit, meanwhile } = await loggedIn();
  meanwhile.mockImplementation(() => visit("/1/logout"));
  expect([await visit("/0/slow/cart"), await visit("/2")]).toEqual(["ann", "nobody"]);
  expect(await group.stores[1].count("sessions/")).toBe(0);
});

test("nor does a request that has reloaded its session", async () => {
  const { visit, meanwhile } = await loggedIn();
  meanwhile.mockResolvedValueOnce(undefined).mockImplementation(() => visit("/1/logout"));
  expect([await visit("/0/slow/reload"), await visit("/2")]).toEqual(["ann", "nobody"]);
});

test("nor does the request that has created the session", async () => {
  const { group, visit, meanwhile } = await loggedIn();
  await visit("/0/logout");
  meanwhile.mockImplementation(() => group.stores[1].delete({ prefix: "sessions/" }));
  expect([await visit("/0/login/bob?slow"), await visit("/2")]).toEqual(["bob", "nobody"]);
});

test("a slow request saves its change, although another has renewed the session", async () => {
  const { group, visit, meanwhile } = await loggedIn();
  meanwhile.mockImplementation(() => visit("/1"));
  await visit("/0/slow/cart");
  const values = await Array.fromAsync(group.stores[2].list("sessions/"), ({ value }) => value);
  expect(values).toMatchObject([{ user: "ann", page: "cart" }]);
  await group.advance("62s");
  expect(await visit("/2")).toBe("nobody");
});

test("neither a key nor a value has the id of its session", async () => {
  const { group, id } = await loggedIn();
  const entries = group.stores[1].as("text").list("sessions/");
  const texts = await Array.fromAsync(entries, ({ key, value }) => `${key} ${value}`);
  expect(texts).toEqual([expect.not.stringContaining(id)]);
});

test("an outage fails requests, and logs nobody out", async () => {
  const { group, visit } = await loggedIn();
  await group.cutOff(0);
  expect(await visit("/0")).toBe(500);
  await group.reconnect(0);
  await group.advance("10s");
  expect(await visit("/0")).toBe("ann");
});
