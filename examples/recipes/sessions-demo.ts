// This server keeps its sessions in the store, and then logs in at itself.
import { once } from "node:events";
import express from "express";
import session from "express-session";
import { defaultStore } from "quorate";
import { SessionStore } from "./sessions.ts";

const app = express();
app.use(
  session({
    store: new SessionStore(await defaultStore()),
    secret: "replace this with a random secret that all instances share",
    resave: false,
    saveUninitialized: false,
    rolling: true,
    cookie: { maxAge: 30 * 60_000, sameSite: "lax" }, // With HTTPS, add `secure: true`.
  }),
);

app.post("/login", (request, response, next) => {
  // Check the password first. A new session id then prevents session fixation.
  request.session.regenerate((error) => {
    if (error) return next(error);
    Object.assign(request.session, { user: "ann" });
    request.session.save((failure) => (failure ? next(failure) : response.sendStatus(204)));
  });
});
app.get("/me", (request, response) => {
  response.send("user" in request.session ? request.session.user : "nobody");
});
await once(app.listen(3000), "listening");

const login = await fetch("http://127.0.0.1:3000/login", { method: "POST" });
const cookie = login.headers.get("set-cookie")?.split(";")[0] ?? "";
const me = await fetch("http://127.0.0.1:3000/me", { headers: { cookie } });
console.log("logged in as", await me.text()); // => logged in as ann
