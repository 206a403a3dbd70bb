import { NestFactory } from "@nestjs/core";
import type { Request } from "express";
import { defaultStore } from "quorate";
import { createDashboard } from "quorate/server";
import { AppModule } from "./app.module.js";
import { isAdmin, login } from "./login.js";

const app = await NestFactory.create(AppModule);
const dashboard = createDashboard(defaultStore, {
  access: (request: Request) => (isAdmin(request) ? "change" : "none"),
});
app.use("/admin/quorate", login, dashboard);
app.use("/readyz", dashboard);
app.enableShutdownHooks();
await app.listen(process.env.PORT ?? 3000, process.env.HOST ?? "127.0.0.1");
