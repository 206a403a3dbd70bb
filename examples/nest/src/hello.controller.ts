import { Controller, Get, UseGuards } from "@nestjs/common";
import { ThrottlerGuard } from "@nestjs/throttler";

@Controller("api/hello")
@UseGuards(ThrottlerGuard)
export class HelloController {
  @Get()
  hello(): string {
    return "hello";
  }
}
