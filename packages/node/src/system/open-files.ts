import { unlessRefused } from "./unless-refused.ts";
import { contentOf } from "./system-file.ts";

/** How many files the system lets this process have open; infinite where it does not say. */
export function openFileCountMax(): number {
  // The report of Deno has no limits.
  const [, count] = /^Max open files\s+(\d+)/m.exec(contentOf("/proc/self/limits")) ?? [];
  if (count !== undefined) return Number(count);
  const report: { readonly userLimits?: { readonly open_files?: { readonly soft?: unknown } } } =
    unlessRefused(() => process.report.getReport()) ?? {};
  const soft = report.userLimits?.open_files?.soft;
  return typeof soft === "number" ? soft : Number.POSITIVE_INFINITY;
}
