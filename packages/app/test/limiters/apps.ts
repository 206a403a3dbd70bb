// The same small application in each framework. Each takes the options of its library.
import fastifyRateLimit, { type RateLimitPluginOptions } from "@fastify/rate-limit";
import { Controller, Get, Module } from "@nestjs/common";
import { APP_GUARD, NestFactory } from "@nestjs/core";
import { ExpressAdapter } from "@nestjs/platform-express";
import * as throttler from "@nestjs/throttler";
import express, { type ErrorRequestHandler } from "express";
import { type Options, rateLimit } from "express-rate-limit";
import { fastify, type FastifyInstance } from "fastify";
import { onTestFinished } from "vitest";
import { listening } from "../mounts.ts";
import { visitorOf } from "./beside.ts";

/** The length of windows, in milliseconds. */
export const windowMs = 60_000;

const quietly: ErrorRequestHandler = (error, _request, response, _next) =>
  void response.status(500).send(String(error));

/** `/fail` fails behind the limiters. `/reset` and `/peek` call the first one, and are not limited. */
export async function expressApp(...limiters: Partial<Options>[]): Promise<string> {
  const logger = { error: () => {}, warn: () => {} };
  const all = limiters.map((options) =>
    rateLimit({ windowMs, keyGenerator: visitorOf, standardHeaders: true, logger, ...options }),
  );
  const app = express()
    .get("/reset", (request, response) =>
      Promise.resolve(all[0]?.resetKey(visitorOf(request))).then(() => response.end()),
    )
    .get("/peek", (request, response) =>
      Promise.resolve(all[0]?.getKey(visitorOf(request))).then((hits) =>
        response.json(hits ?? null),
      ),
    )
    .use(all)
    .get("/fail", (_, response) => void response.sendStatus(401))
    .use((request, response) => void response.json(Reflect.get(request, "rateLimit")))
    .use(quietly);
  return (await listening(app)).url;
}

/** It has the routes `/` and `/other`, and those that `addRoutes` adds. */
export async function fastifyApp(
  options: RateLimitPluginOptions,
  addRoutes?: (app: FastifyInstance) => void,
): Promise<string> {
  const app = fastify({ forceCloseConnections: true });
  onTestFinished(() => app.close());
  const usual = { timeWindow: windowMs, keyGenerator: visitorOf };
  await app.register(fastifyRateLimit, { ...usual, ...options });
  app.get("/", () => "").get("/other", () => "");
  addRoutes?.(app);
  return app.listen({ host: "127.0.0.1", port: 0 });
}

/** It has the routes `/` and `/other`, and `/strict`, which allows one request. */
export async function nestApp(
  options: Exclude<throttler.ThrottlerModuleOptions, unknown[]>,
  { Throttle, ThrottlerGuard, ThrottlerModule }: typeof throttler = throttler,
): Promise<string> {
  class Routes {
    home(): void {}
    other(): void {}
    strict(): void {}
  }
  const decorate = (name: string, ...decorators: MethodDecorator[]): void => {
    const descriptor = Object.getOwnPropertyDescriptor(Routes.prototype, name) ?? {};
    for (const decorator of decorators) decorator(Routes.prototype, name, descriptor);
  };
  decorate("home", Get());
  decorate("other", Get("other"));
  decorate("strict", Get("strict"), Throttle({ default: { limit: 1 } }));
  Controller()(Routes);

  // oxlint-disable-next-line typescript/no-extraneous-class -- Nest takes a module as a class
  class App {}
  const getTracker = (request: object): string => visitorOf(request as express.Request);
  Module({
    imports: [ThrottlerModule.forRoot({ getTracker, ...options })],
    controllers: [Routes],
    providers: [{ provide: APP_GUARD, useClass: ThrottlerGuard }],
  })(App);
  const routes = express();
  const settings = { logger: false, abortOnError: false } as const;
  const app = await NestFactory.create(App, new ExpressAdapter(routes), settings);
  onTestFinished(() => app.close());
  await app.init();
  return (await listening(routes)).url;
}
