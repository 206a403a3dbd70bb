import type { Finding, GroupUpdate, Health } from "@quorate/runtime";

/** The findings to act on. Mere information counts only if it has a remedy for a group in trouble. */
export function findingsToActOn({ findings }: GroupUpdate, { isWell }: Health): readonly Finding[] {
  return findings.filter(
    ({ code, severity, remedy }) =>
      severity !== "info" || (!isWell && remedy !== "" && !code.startsWith("job_")),
  );
}
