import { defaultStore } from "quorate";
import { createDashboard } from "quorate/server";
import { askForLogin, isAdmin } from "@/lib/login";

const dashboard = createDashboard(defaultStore, {
  access: (request: Request) => (isAdmin(request) ? "change" : "none"),
});

/** Whoever is refused gets the browser's login dialog. */
async function answer(request: Request): Promise<Response> {
  const response = await dashboard.fetch(request);
  return response.status === 403 && !isAdmin(request) ? askForLogin() : response;
}

export { answer as GET, answer as POST };
