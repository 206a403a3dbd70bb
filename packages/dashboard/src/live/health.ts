import { deservesNotice, type Finding, type GroupUpdate, type Health } from "@quorate/runtime";

/** The findings to act on. Mere information counts only if it has a remedy for a group in trouble. */
export function findingsToActOn({ findings }: GroupUpdate, { isWell }: Health): readonly Finding[] {
  return findings.filter(
    ({ code, severity, remedy }) =>
      deservesNotice({ code, severity }) || (!isWell && remedy !== "" && !code.startsWith("job_")),
  );
}
