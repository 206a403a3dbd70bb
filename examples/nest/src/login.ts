// It stands for your own login: the user is `admin`, and the password is in ADMIN_PASSWORD.
import { createHash, timingSafeEqual } from "node:crypto";
import type { NextFunction, Request, Response } from "express";

const hashOf = (text: string): Buffer => createHash("sha256").update(text).digest();

export function isAdmin(request: Request): boolean {
  const password = process.env.ADMIN_PASSWORD;
  if (!password) return false;
  const expected = `Basic ${Buffer.from(`admin:${password}`).toString("base64")}`;
  return timingSafeEqual(hashOf(request.headers.authorization ?? ""), hashOf(expected));
}

export function login(request: Request, response: Response, next: NextFunction): void {
  if (isAdmin(request)) next();
  else response.set("www-authenticate", 'Basic realm="admin"').sendStatus(401);
}
