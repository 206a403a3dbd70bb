// A few released names do not use the words of docs/ARCHITECTURE.md in their usual sense. `store.members`
// lists the processes that have called `join`, the option `host` of an instance names its machine,
// `CompanionHost` is what a replica offers its companion, a `Host` of `quorate/sim` is the program around one
// simulated node, and `"warning"` is also a severity of findings. In the core's `NodeImage`, `handover` holds
// the Readys that are pending. The `round` of a claim is a field of a stored format, and a new member catches
// up in *rounds*, as in the thesis.

/** A name that this project does not use, since it has another one for the same thing. */
export interface Synonym {
  /** Matches a whole identifier, or words in it. */
  readonly name: RegExp;
  readonly instead: string;
  /**
   * The folder in which the rule applies, because the word has one meaning there; undefined for all shipped code.
   */
  readonly folder?: string;
  /** `value` stands for variables, parameters and fields, but not functions and types. */
  readonly of?: "value";
  /** The published names that keep the word, matched against `path:identifier`. */
  readonly except?: RegExp;
}

const core = "packages/core/src/";

/** One word for each thing (the terms of the paper), with units and qualifiers last. */
export const synonyms: readonly Synonym[] = [
  { name: /^currentTerm$/, instead: "term" },
  { name: /^epoch$/, instead: "term", folder: core },
  { name: /^votedFor$/, instead: "vote" },
  { name: /^lastApplied$/, instead: "appliedIndex" },
  { name: /^ack(ed)?Index$/, instead: "matchIndex" },
  { name: /^peerState$/i, instead: "progress" },
  { name: /^quorumRead/, instead: "readIndex" },
  { name: /^purge([A-Z]|$)/, instead: "compact" },
  { name: /^checkpoint([A-Z]|$)/, instead: "snapshot (a checkpoint is a lease's)", folder: core },
  { name: /^trim([A-Z]|$)/, instead: "compact", folder: core },
  { name: /^(op|payload)$/, instead: "command, entry or data", folder: core },
  { name: /^record$/, instead: "entry (a record is the log file's)", folder: core },
  { name: /^log(Head|Tail)$/, instead: "firstIndex, lastIndex" },
  { name: /^(members|observers)$/, instead: "voters, learners", folder: core },
  { name: /^barrier$/, instead: "readIndex", folder: core },
  { name: /^(effects|actions)$/, instead: "ready", folder: core },
  { name: /^(msg|rpc)$|(Msg|Rpc|RPC)([A-Z]|$)|^Msg[A-Z]/, instead: "message" },
  { name: /^idx$|Idx([A-Z]|$)/, instead: "index or offset" },
  { name: /^cfg$|Cfg([A-Z]|$)/, instead: "options or configuration" },
  { name: /^(mgr|cb|evt|cnt)$|Mgr$/, instead: "the whole word" },
  { name: /(Manager|Util|Utils|Helper|Helpers)$/, instead: "what it is, or does" },
  {
    name: /^[A-Z]\w*Host$/,
    instead: "…Deps for dependencies (a host runs many groups)",
    // The first three are the released `CompanionHost` and its extensions. The others are hosts.
    except: /:(Companion|Library|Inner|Running|Measured|Mutable)Host$/,
  },
  {
    name: /^Host$/,
    instead: "…Deps for dependencies (a host runs many groups)",
    // The first two are released. The others also run a node, in a simulation.
    except: /^packages\/(host\/src\/api|sim\/src\/stage|sim\/src\/whole\/computers)\/host\.ts:/,
  },
  {
    name: /^(Window|Backlog|Round)s?$/,
    instead: "which one it is, as in CommandWindow, ApplyBacklog or ReadRound",
  },
  {
    name: /^([A-Z]\w*)?Survey$/,
    instead: "what is asked for, as in PeerReports or HealthProbeSchedule",
    folder: "packages/runtime/src/",
  },
  {
    name: /^Outbox$/,
    instead: "…Sender (the outbox is where the core keeps messages for the next Ready)",
    except: /^packages\/core\/src\/outbox\.ts:/,
  },
  {
    name: /^Handover$/,
    instead: "what it does (a handover passes leadership on)",
    except: /^packages\/runtime\/src\/leadership\/handover\.ts:/,
  },
  { name: /^(max|min)[A-Z]/, instead: "…Max, …Min: qualifiers come last", of: "value" },
];

/** File names that say nothing about the contents. */
export const emptyFileName: RegExp =
  /(^|[-/])(utils?|helpers?|common|misc|types|manager|base)\.ts$/;
