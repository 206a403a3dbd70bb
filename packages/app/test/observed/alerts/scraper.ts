// Scrapes a group on the test's time, and lets Prometheus's own tool evaluate the shipped alerts on the result.
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { run } from "../../../../../scripts/child.ts";
import { prometheusFolder } from "../../../../../scripts/processes/prometheus.ts";
import { root } from "../../../../../scripts/tree.ts";
import { temporaryDirectory } from "../../../../node/test/processes.ts";
import { seriesIn } from "../series.ts";

const shippedRules = readFileSync(join(root, "examples/deploy/prometheus-alerts.yaml"), "utf8");

/** The sections of the shipped file that apply to only one kind of group. */
export type Section = "instances" | "fixed-members" | "hosts";

/** Resolves with a scrape. */
type Target = () => Promise<string>;

/** The scrapes of one test, and the alerts that must fire on them. */
export class Scraper {
  /** What is scraped, by the label `instance`. An undefined target is down. */
  readonly targets: Map<string, Target | undefined> = new Map();
  /** The time between scrapes and between evaluations, in seconds. Set it before the first scrape. */
  interval = 15;
  /** The time of the first scrape, in seconds since 1970. To `promtool`, that is the time 0. */
  startsAt = 0;
  readonly #scrapes: ReadonlyMap<string, number>[] = [];
  readonly #expected: { readonly at: number; readonly by: string; readonly values: string[] }[] =
    [];

  async scrape(): Promise<void> {
    const values = new Map<string, number>();
    for (const [instance, target] of this.targets) {
      const labels = `instance="${instance}",job="quorate"`;
      values.set(`up{${labels}}`, Number(target !== undefined));
      for (const [series, value] of Object.entries(seriesIn((await target?.()) ?? ""))) {
        const [, name = "", own = ""] = /^(\w+)(?:\{(.*)\})?$/.exec(series) ?? [];
        if (!shippedRules.includes(name)) continue;
        const isTime = /_(timestamp|expiry)_seconds$/.test(name);
        values.set(`${name}{${labels},${own}}`, isTime ? value - this.startsAt : value);
      }
    }
    this.#scrapes.push(values);
  }

  /** Scrapes for `seconds`, and lets `pass` move the group's time on before each scrape. */
  async follow(seconds: number, pass: (ms: number) => Promise<unknown>): Promise<void> {
    for (let left = seconds; left > 0; left -= this.interval) {
      await pass(this.interval * 1000);
      await this.scrape();
    }
  }

  /** Repeats the last scrape for `seconds`. That saves running a group in which nothing changes any more. */
  stay(seconds: number): void {
    const last = this.#scrapes.at(-1) ?? new Map();
    for (let left = seconds; left > 0; left -= this.interval) this.#scrapes.push(last);
  }

  /** Demands that exactly these alerts fire at the last scrape. Their names are without `Quorate`. */
  expectFiring(...alerts: string[]): void {
    this.#expect(
      "alertname",
      alerts.map((name) => `Quorate${name}`),
    );
  }

  /** Demands that the alerts which fire at the last scrape name exactly these groups. */
  expectNamed(...groups: string[]): void {
    this.#expect("group", groups);
  }

  #expect(by: string, values: string[]): void {
    this.#expected.push({ at: (this.#scrapes.length - 1) * this.interval, by, values });
  }

  /** Resolves with what `promtool` has to say against the demands, which is nothing if all are met. */
  async objections(section: Section): Promise<string> {
    const folder = await temporaryDirectory();
    const applies = (text: string): boolean =>
      !/^ {2}- name: quorate-(?!more)/.test(text) || text.includes(`quorate-${section}\n`);
    const parts = shippedRules.split(/^(?= {2}- name: )/m).filter(applies);
    writeFileSync(join(folder, "rules.yaml"), parts.join(""));
    const names = new Set(this.#scrapes.flatMap((values) => [...values.keys()]));
    const interval = `${this.interval}s`;
    const tests = [
      {
        interval,
        input_series: Array.from(names, (series) => ({ series, values: this.#valuesOf(series) })),
        promql_expr_test: this.#expected.map(({ at, by, values }) => ({
          expr: `group by (${by}) (ALERTS{alertstate="firing",${by}!=""})`,
          eval_time: `${at}s`,
          exp_samples: values.map((value) => ({ labels: `{${by}="${value}"}`, value: 1 })),
        })),
      },
    ];
    const file = { rule_files: ["rules.yaml"], evaluation_interval: interval, tests };
    writeFileSync(join(folder, "test.yaml"), JSON.stringify(file));
    const promtool = join(await prometheusFolder(), "promtool");
    const { ok, output } = await run(promtool, ["test", "rules", "test.yaml"], { folder });
    return ok ? "" : output;
  }

  /** Prometheus marks a series as stale at the first scrape that lacks it. */
  #valuesOf(series: string): string {
    const values = this.#scrapes.map(
      (scrape, at) => scrape.get(series) ?? (this.#scrapes[at - 1]?.has(series) ? "stale" : "_"),
    );
    return values.join(" ");
  }
}
