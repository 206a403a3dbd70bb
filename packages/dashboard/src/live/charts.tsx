import type { LoadSample } from "@quorate/runtime";
import type { VNode } from "preact";
import { useContext, useEffect, useLayoutEffect, useMemo, useRef, useState } from "preact/hooks";
import { ShownNaming } from "../parts/naming.ts";
import type UPlot from "uplot";
import { formatCount } from "../parts/format.ts";
import { timeOfDay } from "./calls/words.ts";
import type { GroupHistory } from "./history.ts";
import { type Series, seriesOf } from "./series.ts";

/** What one chart shows. */
interface Measure {
  readonly title: string;
  readonly unit: string;
  readonly value: "appliedCount" | "writeMs" | "syncMs";
  readonly longest?: "writeMsMax" | "syncMsMax";
}

const measures: readonly Measure[] = [
  { title: "Writes per second", unit: "entries applied", value: "appliedCount" },
  { title: "Write latency", unit: "ms, median (longest)", value: "writeMs", longest: "writeMsMax" },
  { title: "Disk sync", unit: "ms, median (longest)", value: "syncMs", longest: "syncMsMax" },
];

/** One for each colour of `--series-…`, so that colour is not all that tells lines apart. */
const dashes = [[], [7, 4], [2, 3], [9, 3, 2, 3], [13, 4], [2, 6], [7, 3, 2, 3, 2, 3]];
const height = 132;
/** How many seconds a value counts as the present one: a member's samples take a moment to arrive. */
const presentCount = 3;

/** The load of the last minutes, with a line for each member. */
export function Charts({ history }: { readonly history: GroupHistory }): VNode {
  const series = useMemo(() => seriesOf(history), [history]);
  const [library, setLibrary] = useState<Library | undefined>(undefined);
  useEffect(() => {
    // Without it, the present values are still there as text.
    loadLibrary().then(setLibrary, () => {});
  }, []);
  return (
    <div class="charts">
      {measures.map((measure) => (
        <Chart measure={measure} series={series} library={library} />
      ))}
    </div>
  );
}

interface Library {
  readonly default: typeof UPlot;
}

/** uPlot is loaded only for a live group. */
function loadLibrary(): Promise<Library> {
  try {
    Intl.getCanonicalLocales(navigator.language);
  } catch {
    // Under the C locale Chromium says `en-US@posix`, at which uPlot throws as it is loaded.
    Object.defineProperty(navigator, "language", { value: "en" });
  }
  return import("uplot");
}

interface ChartProps {
  readonly measure: Measure;
  readonly series: Series;
  readonly library: Library | undefined;
}

function Chart({ measure, series, library }: ChartProps): VNode {
  const { labelOf } = useContext(ShownNaming);
  const { times, lines } = series;
  const box = useRef<HTMLDivElement>(null);
  const plot = useRef<UPlot | undefined>(undefined);
  const [pointed, setPointed] = useState<number | undefined>(undefined);
  useLayoutEffect(() => {
    const element = box.current;
    if (element === null || library === undefined) return undefined;
    const own = new library.default(
      optionsOf(element, lines.length, setPointed),
      undefined,
      element,
    );
    plot.current = own;
    const sizes = new ResizeObserver(() => own.setSize({ width: element.clientWidth, height }));
    sizes.observe(element);
    const theme = matchMedia("(prefers-color-scheme: dark)");
    const redraw = (): void => own.redraw();
    theme.addEventListener("change", redraw);
    return () => {
      theme.removeEventListener("change", redraw);
      sizes.disconnect();
      own.destroy();
    };
  }, [library, lines.length]);
  useLayoutEffect(() => {
    const values = lines.map(({ samples }) => samples.map((one) => one?.[measure.value] ?? null));
    plot.current?.setData([times, ...values]);
  }, [library, series]);
  const time = times[pointed ?? -1];
  return (
    <section class="card chart">
      <div class="row titled">
        <h2>{measure.title}</h2>
        <small class="muted">
          {time === undefined ? measure.unit : `at ${timeOfDay(time * 1000)}`}
        </small>
      </div>
      <div ref={box} class="plot" aria-hidden="true" />
      <ul class="legend">
        {lines.map(({ id, samples }, at) => (
          <li key={id}>
            <svg viewBox="0 0 22 4" aria-hidden="true" style={{ color: `var(${colorOf(at)})` }}>
              <path d="M0 2h22" stroke-dasharray={dashes[at % dashes.length]?.join(" ")} />
            </svg>
            <span class="muted">{labelOf(id)}:</span>{" "}
            {valueText(
              measure,
              pointed === undefined
                ? samples.slice(-presentCount).findLast((one) => one?.[measure.value] !== undefined)
                : samples[pointed],
            )}
          </li>
        ))}
      </ul>
    </section>
  );
}

function colorOf(at: number): string {
  return `--series-${at % dashes.length}`;
}

function valueText({ value, longest }: Measure, sample: LoadSample | undefined): string {
  const usual = sample?.[value];
  const most = longest && sample?.[longest];
  if (usual === undefined) return "–";
  return rounded(usual) + (most === undefined ? "" : ` (${rounded(most)})`);
}

function rounded(value: number): string {
  return formatCount(value < 10 ? Number(value.toPrecision(2)) : Math.round(value));
}

function optionsOf(
  element: HTMLElement,
  lineCount: number,
  onPoint: (at: number | undefined) => void,
): UPlot.Options {
  // A canvas knows neither variables nor `light-dark()`, so an element resolves them at each drawing.
  const paint = (variable: string) => (): string => {
    element.style.color = `var(${variable})`;
    return getComputedStyle(element).color;
  };
  const axis = {
    stroke: paint("--muted"),
    font: "11px system-ui, sans-serif",
    ticks: { show: false },
  };
  const compact = new Intl.NumberFormat("en", { notation: "compact", maximumSignificantDigits: 3 });
  return {
    width: element.clientWidth,
    height,
    padding: [8, 4, 0, 0],
    legend: { show: false },
    cursor: { y: false, drag: { x: false }, points: { show: false } },
    hooks: { setCursor: [({ cursor }) => onPoint(cursor.idx ?? undefined)] },
    scales: { y: { range: (_plot, _least, most) => [0, most > 0 ? most * 1.1 : 1] } },
    axes: [
      {
        ...axis,
        size: 22,
        space: 84,
        grid: { show: false },
        // A label at the very end would be cut off.
        values: (plot, times) =>
          times.map((time) =>
            plot.valToPos(time, "x") > plot.bbox.width / devicePixelRatio - 24
              ? ""
              : timeOfDay(time * 1000),
          ),
      },
      {
        ...axis,
        size: 38,
        space: 26,
        grid: { stroke: paint("--line"), width: 1 },
        values: (_plot, values) => values.map((value) => compact.format(value)),
      },
    ],
    series: [
      {},
      ...Array.from({ length: lineCount }, (_, at) => ({
        stroke: paint(colorOf(at)),
        width: 1.5,
        dash: (dashes[at % dashes.length] ?? []).map((length) => length * devicePixelRatio),
        points: { show: false, size: 4, fill: paint(colorOf(at)), filter: lonePoints },
      })),
    ],
  };
}

/** The values without neighbours, which no line would show. */
function lonePoints({ data }: UPlot, line: number): number[] {
  const has = (at: number): boolean => typeof data[line]?.[at] === "number";
  return Array.from(data[0], (_, at) => at).filter((at) => has(at) && !has(at - 1) && !has(at + 1));
}
