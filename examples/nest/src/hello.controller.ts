import { Controller, Get, HttpException, Ip, Res } from "@nestjs/common";
import type { Response } from "express";
import { defaultStore } from "quorate";

@Controller("api/hello")
export class HelloController {
  /** Five times a minute for each address, in all instances together. */
  @Get()
  async hello(@Ip() ip: string, @Res({ passthrough: true }) response: Response): Promise<string> {
    const store = await defaultStore();
    const rate = await store.rateLimit(`rate/hello/${ip}`, { limit: 5, windowMs: 60_000 });
    if (rate.allowed) return "hello";
    response.set("retry-after", `${Math.ceil(rate.retryAfterMs / 1000)}`);
    throw new HttpException("Too Many Requests", 429);
  }
}
