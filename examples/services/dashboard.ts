// An Express service with the dashboard behind its own login, and a job that fails at every third slot.
import { timingSafeEqual, randomUUID } from "node:crypto";
import express, { type Request } from "express";
import { defaultStore, schedule } from "quorate";
import { createDashboard } from "quorate/server";

schedule("*/5 * * * * *", "send invoices", ({ slot }) => {
  if (slot % 3 === 0) throw new Error("the mail server does not answer");
});

// It stands for your sessions: the link that is printed sets this cookie.
const secret = process.env["ADMIN_SECRET"] ?? randomUUID();
const isSecret = (text = ""): boolean =>
  Buffer.byteLength(text) === Buffer.byteLength(secret) &&
  timingSafeEqual(Buffer.from(text), Buffer.from(secret));
const isAdmin = ({ headers }: Request): boolean =>
  isSecret(/(?:^|; )admin=([^;]*)/.exec(headers.cookie ?? "")?.[1]);

const dashboard = createDashboard(defaultStore, {
  access: (request: Request) => (isAdmin(request) ? "change" : "none"),
});

const app = express().use(express.json());
app.use("/admin/quorate", dashboard);
app.get("/readyz", dashboard);
app.get("/login/:secret", (request, response) => {
  if (!isSecret(request.params.secret)) return void response.sendStatus(403);
  response.cookie("admin", secret, { httpOnly: true, sameSite: "lax" }).redirect("/admin/quorate/");
});

const port = Number(process.env["PORT"] ?? 3000);
const server = app.listen(port, "127.0.0.1", (error) => {
  if (error) throw error;
  console.log(`open http://127.0.0.1:${port}/login/${secret}`);
});
const close = async (): Promise<void> => (await defaultStore()).close();
for (const signal of ["SIGINT", "SIGTERM"]) {
  process.once(signal, () => server.close(() => void close()));
}
