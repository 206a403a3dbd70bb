import { shown } from "@quorate/core";

/** Abbreviations with several meanings. `Intl` takes each for the first zone in its list. */
const ambiguous = new Map([
  ["ACT", "Australia/Darwin Australia/Sydney America/Rio_Branco"],
  ["AET", "Australia/Sydney Australia/Brisbane"],
  ["ART", "Africa/Cairo America/Argentina/Buenos_Aires"],
  ["AST", "America/Anchorage America/Halifax America/Puerto_Rico Asia/Riyadh"],
  ["BST", "Asia/Dhaka Europe/London Pacific/Bougainville"],
  ["CST", "America/Chicago America/Mexico_City America/Havana Asia/Shanghai"],
  ["ECT", "Europe/Paris America/Guayaquil"],
  ["EST", "America/Panama America/New_York Australia/Sydney"],
  ["IST", "Asia/Kolkata Europe/Dublin Asia/Jerusalem"],
  ["MIT", "Pacific/Apia Pacific/Marquesas"],
  ["MST", "America/Phoenix America/Denver Asia/Kuala_Lumpur"],
  ["NST", "Pacific/Auckland America/St_Johns"],
  ["PST", "America/Los_Angeles Asia/Manila"],
  ["SST", "Pacific/Guadalcanal Pacific/Pago_Pago Asia/Singapore"],
]);

/** Common abbreviations that `Intl` refuses. */
const unknown = new Map([
  ["ADT", "America/Halifax"],
  ["AEDT", "Australia/Sydney"],
  ["AEST", "Australia/Sydney Australia/Brisbane"],
  ["BRT", "America/Sao_Paulo"],
  ["CDT", "America/Chicago America/Havana"],
  ["CEST", "Europe/Berlin Europe/Paris"],
  ["CT", "America/Chicago"],
  ["EDT", "America/New_York"],
  ["EEST", "Europe/Athens Europe/Helsinki"],
  ["ET", "America/New_York"],
  ["GST", "Asia/Dubai Atlantic/South_Georgia"],
  ["HKT", "Asia/Hong_Kong"],
  ["KST", "Asia/Seoul"],
  ["MDT", "America/Denver"],
  ["MSK", "Europe/Moscow"],
  ["MT", "America/Denver America/Phoenix"],
  ["NZDT", "Pacific/Auckland"],
  ["NZST", "Pacific/Auckland"],
  ["PDT", "America/Los_Angeles"],
  ["PT", "America/Los_Angeles"],
  ["SGT", "Asia/Singapore"],
]);

/** Returns advice on what to write in place of `timezone`, which is not the name of a zone. */
export function zoneRemedy(timezone: string): string {
  const name = timezone.toUpperCase();
  const zones = ambiguous.get(name) ?? unknown.get(name) ?? "Europe/Berlin America/New_York";
  return `write a name such as ${choiceOf(zones.split(" "))}`;
}

/** Returns a warning if `timezone` is an abbreviation with several meanings. */
export function zoneWarning(timezone: string): string | undefined {
  const [taken, ...others] = ambiguous.get(timezone.toUpperCase())?.split(" ") ?? [];
  if (taken === undefined) return undefined;
  return (
    `the time zone ${shown(timezone)} is taken for ${shown(taken)}, but may mean ${choiceOf(others)}: ` +
    "write the name of the one that you mean"
  );
}

function choiceOf(zones: readonly string[]): string {
  return zones.map(shown).join(" or ");
}
