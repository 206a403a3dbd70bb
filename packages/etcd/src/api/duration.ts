const term = /(\d+(?:\.\d*)?|\.\d+)(ns|us|µs|ms|s|m|h)/gy;
const unitsMs: Readonly<Record<string, number>> = {
  ns: 1e-6,
  us: 1e-3,
  µs: 1e-3,
  ms: 1,
  s: 1000,
  m: 60_000,
  h: 3_600_000,
};

/** The milliseconds in a duration as Go writes it, such as `90s` or `1h30m`; undefined for any other text. */
export function durationMsOf(text: string): number | undefined {
  let ms = 0;
  const rest = text.replaceAll(term, (_, count: string, unit: string) => {
    ms += Number(count) * (unitsMs[unit] ?? 0);
    return "";
  });
  return rest === "" ? ms : undefined;
}
