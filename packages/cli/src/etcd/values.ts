import { shown } from "@quorate/core";
import { durationMsOf } from "@quorate/etcd/internal";
import { CommandError } from "../shell/exit-status.ts";
import { type FlagName, refusedFlags } from "./flags.ts";
import { unusable } from "./raw-settings.ts";

/** The values of flags, by their types. An empty one counts as not given. All throw `CommandError`. */
export class Values {
  readonly #texts: ReadonlyMap<string, string>;

  /** Refuses the flags that can neither be obeyed nor ignored. */
  constructor(texts: ReadonlyMap<string, string>) {
    this.#texts = texts;
    for (const [name, { reason, harmless = [], isSwitch }] of refusedFlags) {
      const text = texts.get(name) ?? "";
      if (text === "" || harmless.includes(text)) continue;
      if (isSwitch === true && !truthOf(name, text)) continue;
      throw unusable(`--${name} is not supported: ${reason}`);
    }
  }

  text(name: FlagName): string | undefined {
    return this.#texts.get(name) || undefined;
  }

  list(name: FlagName): string[] | undefined {
    const items = this.text(name)?.split(",") ?? [];
    const distinct = [...new Set(items.map((item) => item.trim()))].filter((item) => item !== "");
    return distinct.length === 0 ? undefined : distinct;
  }

  isOn(name: FlagName | "peer-client-cert-auth"): boolean | undefined {
    const text = this.#texts.get(name) || undefined;
    return text === undefined ? undefined : truthOf(name, text);
  }

  /** A whole number, as Go or YAML writes it. Huge ones are rounded. */
  whole(name: FlagName, least = 0): number | undefined {
    const text = this.text(name);
    if (text === undefined) return undefined;
    const value = /^[+-]?\d/.test(text) ? Number(text.replaceAll("_", "")) : Number.NaN;
    if (Number.isInteger(value) && value >= least) return Math.min(value, Number.MAX_SAFE_INTEGER);
    throw invalid(name, text, least < 0 ? "a whole number" : `a whole number from ${least}`);
  }

  choice<const Choice extends string>(
    name: FlagName,
    choices: readonly Choice[],
  ): Choice | undefined {
    const text = this.text(name);
    const choice = choices.find((one) => one === text);
    if (text === undefined || choice !== undefined) return choice;
    throw invalid(name, text, choices.join(" or "));
  }

  /** In milliseconds, rounded up. A bare number counts in `bareMs`. */
  duration(name: FlagName, bareMs: number): number | undefined {
    const text = this.text(name);
    if (text === undefined) return undefined;
    const ms = /^\d+$/.test(text) ? Number(text) * bareMs : durationMsOf(text);
    if (ms === undefined) throw invalid(name, text, "a time such as 90s or 1h30m");
    return Math.min(Math.ceil(ms), Number.MAX_SAFE_INTEGER);
  }
}

function truthOf(name: string, text: string): boolean {
  if (/^(1|t|true)$/i.test(text)) return true;
  if (/^(0|f|false)$/i.test(text)) return false;
  throw invalid(name, text, "true or false");
}

function invalid(name: string, text: string, wanted: string): CommandError {
  return new CommandError(`invalid value ${shown(text)} for flag -${name}: give ${wanted}`);
}
