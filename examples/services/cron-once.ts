// A decorator that takes the place of `@Cron` of @nestjs/schedule. Copy this file into your service.
// It takes recurring cron expressions, and does not replace `@Interval` or `@Timeout`.
import { Inject } from "@nestjs/common";
import { Cron, type CronOptions, SchedulerRegistry } from "@nestjs/schedule";
import { defaultStore } from "quorate";

/** How far the clocks of the instances may differ, in milliseconds. */
const skewMsMax = 3_600_000;

/** As `@Cron`, but each slot runs in only one instance. A direct call of the method always runs. */
export function CronOnce(expression: string, options: CronOptions & { readonly name: string }) {
  const { name } = options;
  return <Method extends string>(
    prototype: Record<Method, () => unknown>,
    method: Method,
  ): void => {
    async function tick(
      this: typeof prototype & { cronRegistry: SchedulerRegistry },
    ): Promise<void> {
      // A job is not told its slot, and its timer may be late. But all instances agree on the next one.
      const next = this.cronRegistry.getCronJob(name).nextDate().toMillis();
      const ttlMs = Math.max(0, next - Date.now()) + skewMsMax;
      const store = await defaultStore();
      if ((await store.increment(`cron/${name}/${next}`, 1, { ttlMs })) === 1) await this[method]();
    }
    const [key, descriptor] = [`cron ${name}`, { value: tick }];
    Object.defineProperty(prototype, key, descriptor);
    Cron(expression, options)(prototype, key, descriptor);
    Inject(SchedulerRegistry)(prototype, "cronRegistry");
  };
}
