// It stands for your own login: the user is `admin`, and the password is in ADMIN_PASSWORD.
import { createHash, timingSafeEqual } from "node:crypto";

const hashOf = (text: string): Buffer => createHash("sha256").update(text).digest();

export function isAdmin(request: Request): boolean {
  const password = process.env.ADMIN_PASSWORD;
  if (!password) return false;
  const expected = `Basic ${Buffer.from(`admin:${password}`).toString("base64")}`;
  return timingSafeEqual(hashOf(request.headers.get("authorization") ?? ""), hashOf(expected));
}

export function askForLogin(): Response {
  return new Response(null, {
    status: 401,
    headers: { "www-authenticate": 'Basic realm="admin"' },
  });
}
