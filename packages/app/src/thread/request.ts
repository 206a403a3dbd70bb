import type { Link } from "@quorate/coordinate";
import { assert, ignoreError } from "@quorate/core";
import { isBackupTarget } from "@quorate/forming";
import { guardedListener, type Warn } from "@quorate/node";
import type { ReplicaObserver } from "@quorate/runtime";
import { encodeData } from "@quorate/typed";
import type { AnyStoreOptions } from "../start/options.ts";
import { serveTarget } from "./backup.ts";
import {
  type Crossing,
  crossings,
  type HooksProtocol,
  observerNames,
  type ObserversProtocol,
  type SentOption,
  type ThreadRequest,
} from "./protocol.ts";

/** Returns the name of an option that cannot cross to another thread, if there is one. */
export function uncrossableOption(options: AnyStoreOptions): string | undefined {
  const { observer } = options;
  if (observer !== undefined && (typeof observer !== "object" || observer === null)) {
    return "observer";
  }
  return Object.entries(options).find(([name, value]) => wayOf(name, value) === "stays")?.[0];
}

/** Returns what the member's thread needs to know of `options`. */
export function requestOf(
  options: AnyStoreOptions,
): Pick<ThreadRequest, "options" | "observed" | "programPath"> {
  return {
    options: Object.entries(options).flatMap(([name, value]): SentOption[] => {
      const way = wayOf(name, value);
      assert(way !== "stays", "a member has a thread only if all its options can cross");
      if (way === "replaced") return [];
      return [way === "copied" ? [name, way, value] : [name, way]];
    }),
    observed: observerNames.filter((name) => typeof options.observer?.[name] === "function"),
    programPath: process.argv[1],
  };
}

/** Lets the member's thread call the functions among `options`. */
export function serveHooks(link: Link, options: AnyStoreOptions, warn: Warn): void {
  const told = Object.keys(crossings).filter((name) => crossings[name] === "told");
  const listeners = listenersOf(options, told, warn);
  const observers = listenersOf(options.observer ?? {}, observerNames, warn);
  const target: unknown = Reflect.get(options, "backup");
  if (isBackupTarget(target)) serveTarget(link, target);
  link.serve<HooksProtocol>({
    callHook: ([name, args]): unknown => {
      const hook: unknown = Reflect.get(options, name);
      if (crossings[name] === "told" || typeof hook !== "function") {
        return listeners.get(name)?.(...args);
      }
      return Promise.resolve(Reflect.apply(hook, undefined, args)).then(plainAnswer);
    },
    observe: ([observations]) => {
      for (const [name, measurement] of observations) observers.get(name)?.(measurement);
    },
  });
}

/** Returns a function that adds an observer to the member on the other side of `link`. */
export function remoteObserve(link: Link, warn: Warn): (observer: ReplicaObserver) => void {
  const added: ReturnType<typeof listenersOf>[] = [];
  link.serve<Pick<ObserversProtocol, "tellObservers">>({
    tellObservers: ([observations]) => {
      for (const observer of added) {
        for (const [name, measurement] of observations) observer.get(name)?.(measurement);
      }
    },
  });
  return (observer) => {
    if (added.length === 0) link.remote<ObserversProtocol>().tell("beginObserving", []);
    added.push(listenersOf(observer, observerNames, warn));
  };
}

/** Returns the methods of `owner` that have these `names`, each guarded by itself. */
function listenersOf(
  owner: object,
  names: readonly string[],
  warn: Warn,
): ReadonlyMap<string, (...args: unknown[]) => void> {
  const listenerOf = (name: string) =>
    guardedListener((...args: unknown[]): unknown => {
      const method: unknown = Reflect.get(owner, name);
      return typeof method === "function" ? Reflect.apply(method, owner, args) : undefined;
    }, warn);
  return new Map(names.map((name) => [name, listenerOf(name)]));
}

/** The member takes each address of `discover` as a text, and a copy would lose an object's `toString`. */
function plainAnswer(answer: unknown): unknown {
  return Array.isArray(answer) ? answer.map(String) : answer;
}

/** Each option is judged alone, so that none depends on how another crosses. */
function wayOf(name: string, value: unknown): Crossing | "copied" {
  const way = crossings[name];
  if (way === "replaced") return way;
  if (way === "target" && isBackupTarget(value)) return way;
  if ((way === "asked" || way === "told") && typeof value === "function") return way;
  return isData(value) ? "copied" : "stays";
}

function isData(value: unknown): boolean {
  try {
    encodeData(value);
    return true;
  } catch (error) {
    ignoreError(error);
    return false;
  }
}
