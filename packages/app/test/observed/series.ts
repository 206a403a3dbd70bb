/** The values of Quorate's series in a scrape, by their names and their labels, which are sorted. */
export function seriesIn(text: string): Record<string, number> {
  const lines = Array.from(text.matchAll(/^(quorate_\w+)(?:\{(.*)\})? (\S+)$/gm));
  const entries = lines.map(([, name = "", labels = "", value]): [string, number] => {
    const pairs = labels.match(/\w+="(?:[^"\\]|\\.)*"/g)?.toSorted();
    return [pairs === undefined ? name : `${name}{${pairs.join()}}`, Number(value)];
  });
  const series = Object.fromEntries(entries);
  if (Object.keys(series).length < entries.length) throw new Error("a scrape has a series twice");
  return series;
}
