import { Choices } from "./choices.ts";
import { AccessDraws, type Request, users } from "./draw-access.ts";
import { KvDraws, leaseIds, type Limits } from "./draw-kv.ts";
import { lastingSecondsMin } from "./mask.ts";
import {
  bytes,
  type CallStep,
  type Message,
  messageOf,
  type Outcome,
  revisionOf,
  type Step,
  textOf,
  type WatchStep,
} from "./step.ts";

/** How the servers of an episode are started. */
export interface Setting {
  /** How many members Quorate has. etcd always has one. */
  readonly size: number;
  readonly flags: readonly string[];
}

const streamCount = 2;
const watchIds: readonly string[] = ["0", "1", "2", "3", "7", "-2", "9223372036854775807"];

/** The steps of one episode. They follow from the seed, and from what etcd has answered so far. */
export class Script {
  readonly setting: Setting;
  readonly #choices: Choices;
  readonly #kv: KvDraws;
  readonly #access: AccessDraws;
  /** The weights of the subjects that only some episodes have. */
  readonly #weights: Readonly<Record<"access" | "alarm" | "large", number>>;
  readonly #jsonPercent: number;
  /** What must come next. */
  readonly #due: Step[] = [];
  readonly #openStreams = new Set<number>();
  /** The latest leader of each election, by its lease. */
  readonly #leaders = new Map<string, Message>();
  readonly #alarms: Message[] = [];
  #briefLeaseId = 1000;

  constructor(seed: number) {
    const choices = new Choices(seed);
    const isLarge = choices.chance(12);
    const limits: Limits = {
      operationCountMax: choices.pick([128, 128, 8]),
      requestBytesMax: isLarge && choices.chance(80) ? 200_000 : 1_572_864,
    };
    this.setting = {
      size: choices.chance(20) ? 3 : 1,
      flags: [
        `--max-txn-ops=${limits.operationCountMax}`,
        `--max-request-bytes=${limits.requestBytesMax}`,
        ...["--unsafe-no-fsync", "--bcrypt-cost=4", "--auth-token-ttl=3600"],
      ],
    };
    this.#choices = choices;
    this.#kv = new KvDraws(choices, limits);
    this.#access = new AccessDraws(choices, this.#kv);
    this.#weights = {
      access: choices.pick([0, 0, 0, 60, 150]),
      alarm: choices.pick([0, 0, 8]),
      large: isLarge ? Math.ceil(12_000_000 / limits.requestBytesMax) : 0,
    };
    this.#jsonPercent = choices.pick([0, 5, 40]);
    if (this.#weights.access > 0 && choices.chance(85)) {
      this.#due.push(...this.#access.opening().map((request) => this.#call(request, undefined)));
    }
  }

  /** About `count` steps, and then those that look at all that is left. Call `learn` after each. */
  *steps(count: number): Generator<Step> {
    for (let done = 0; done < count || this.#due.length > 0; done++) {
      if (this.#due.length === 0) this.#due.push(...this.#draw());
      yield* this.#due.splice(0, 1);
    }
    yield* this.#onAllStreams("close");
    yield this.#call(["Range", { key: bytes("\0"), range_end: bytes("\0") }], "root");
  }

  /** Takes note of what etcd made of a step. */
  learn(step: Step, { answer, error }: Outcome): void {
    this.#kv.revision = Math.max(this.#kv.revision, revisionOf(answer));
    if (step.kind !== "call") return;
    const { method, request, user } = step;
    const isStale = textOf(error?.["message"]).includes("invalid auth token");
    if (isStale && user !== undefined && method !== "Authenticate" && this.#choices.chance(50)) {
      this.#due.push(this.#call(this.#access.login(user), undefined));
    }
    if (answer === undefined) return;
    this.#access.succeeded(method, request);
    if (method === "Compact") this.#kv.compacted(request);
    if (method === "Campaign") {
      this.#leaders.set(textOf(request["lease"]), messageOf(answer["leader"]));
    }
    // Without a leader, there would be no answer to wait for.
    if (method === "Leader") this.#due.unshift({ ...step, method: "Observe" });
    if (method === "Alarm" && request["action"] === 1) this.#alarms.push(request);
  }

  #draw(): Step[] {
    const [choices, kv] = [this.#choices, this.#kv];
    const call = (request: Request): Step[] => [this.#call(request, this.#user())];
    const asRoot = (request: Request): Step[] => [
      this.#call(request, choices.chance(75) ? "root" : this.#user()),
    ];
    // What etcd sends to a watch that lags depends on whether a compaction overtakes it.
    const settled = (): Step[] => this.#onAllStreams("settle");
    // A watch that loses its permission ends the episode.
    const administer = (request: Request): Step[] => {
      const mayForbid = /Enable|Delete|Revoke|GrantPermission/.test(request[0]);
      return [
        ...(mayForbid && choices.chance(95) ? this.#onAllStreams("close") : []),
        ...asRoot(request),
      ];
    };
    return choices.weighted<Step[]>(
      [170, () => call(["Range", kv.range()])],
      [190, () => call(["Put", kv.put()])],
      [40, () => call(["DeleteRange", kv.deleteRange()])],
      [240, () => call(["Txn", kv.txn()])],
      [10, () => [...settled(), ...asRoot(["Compact", kv.compact()])]],
      [90, () => call(this.#lease())],
      [60, () => [this.#watch()]],
      [3, () => call(["Watch", { create_request: this.#watchRequest() }])],
      [45, () => call(this.#concurrency())],
      [8, () => asRoot(this.#maintenance())],
      [this.#weights.large, () => call(["Put", kv.largePut()])],
      [Math.ceil(this.#weights.large / 20), () => this.#flood()],
      [this.#weights.access, () => administer(this.#access.any())],
      [this.#weights.alarm * (1 + 6 * this.#alarms.length), () => asRoot(this.#alarm())],
    );
  }

  #user(): string | undefined {
    if (this.#weights.access === 0) return undefined;
    return this.#choices.maybe(this.#kv.isControlled ? 96 : 10, () => this.#choices.pick(users));
  }

  #call([method, request]: Request, user: string | undefined): CallStep {
    const choices = this.#choices;
    const token =
      user === undefined && this.#kv.isControlled && method !== "Authenticate"
        ? choices.maybe(30, () => choices.pick(["nonsense", "nonsense.1"]))
        : undefined;
    const isJson = choices.chance(this.#jsonPercent);
    return { kind: "call", method, request, member: choices.below(3), user, token, isJson };
  }

  #lease(): Request {
    const [choices, kv] = [this.#choices, this.#kv];
    const lasting = String(lastingSecondsMin + choices.below(1000));
    const long = choices.pick(["9000000000", "9000000001", "4294967297", "9223372036854775807"]);
    const brief = choices.pick(["0", "1", "2", "60", "-1", "-9223372036854775808"]);
    return choices.weighted<Request>(
      [
        8,
        () => [
          "LeaseGrant",
          { ID: choices.pick(leaseIds), TTL: choices.chance(15) ? long : lasting },
        ],
      ],
      [1, () => ["LeaseGrant", { TTL: lasting }]],
      [1, () => ["LeaseGrant", { ID: String(this.#briefLeaseId++), TTL: brief }]],
      [2, () => ["LeaseRevoke", { ID: kv.lease() }]],
      [3, () => ["LeaseKeepAlive", { ID: kv.lease() }]],
      [5, () => ["LeaseTimeToLive", { ID: kv.lease(), keys: choices.flag(70) }]],
      [2, () => ["LeaseLeases", {}]],
    );
  }

  #watch(): WatchStep {
    const choices = this.#choices;
    const stream = choices.below(streamCount);
    return choices.weighted(
      [12, () => this.#watchStep(stream, "create", this.#watchRequest())],
      [3, () => this.#watchStep(stream, "cancel", { watch_id: choices.pick(watchIds) })],
      [2, () => this.#watchStep(stream, "settle", {})],
      [1, () => this.#watchStep(stream, "close", {})],
    );
  }

  #watchStep(stream: number, action: WatchStep["action"], request: Message): WatchStep {
    if (action === "close") this.#openStreams.delete(stream);
    else this.#openStreams.add(stream);
    const [member, user] = [this.#choices.below(3), this.#user()];
    return { kind: "watch", stream, action, request, member, user };
  }

  /** One revision whose events are too large for one answer, with a watch that sees them. */
  #flood(): Step[] {
    const all = { key: bytes("\0"), range_end: bytes("\0") };
    const put = (key: string): Step =>
      this.#call(["Put", { ...this.#kv.largePut(), key: bytes(key) }], "root");
    return [
      this.#watchStep(0, "create", { ...all, prev_kv: true, fragment: this.#choices.flag(80) }),
      ...["a", "a/", "a0", "aa", "b", "c"].slice(0, this.#weights.large > 10 ? 6 : 2).map(put),
      this.#call(["DeleteRange", all], "root"),
      this.#watchStep(0, "close", {}),
    ];
  }

  #onAllStreams(action: "settle" | "close"): WatchStep[] {
    return [...this.#openStreams].map((stream) => this.#watchStep(stream, action, {}));
  }

  #watchRequest(): Message {
    const [choices, kv] = [this.#choices, this.#kv];
    const future = (): string => String(kv.revision + 1 + choices.below(8));
    return {
      ...kv.span(),
      start_revision: choices.maybe(65, () => (choices.chance(25) ? future() : kv.someRevision())),
      progress_notify: choices.flag(10),
      filters: choices.maybe(30, () => choices.some(2, () => kv.choice(2))),
      prev_kv: choices.flag(50),
      watch_id: choices.maybe(30, () => choices.pick(watchIds)),
      fragment: choices.flag(this.#weights.large > 0 ? 70 : 10),
    };
  }

  /** Each name is only ever asked for with one lease, so nobody has to wait. */
  #concurrency(): Request {
    const [choices, kv] = [this.#choices, this.#kv];
    const lease = choices.pick(leaseIds);
    const prefix = `a-${leaseIds.indexOf(lease)}\xff`;
    const name = bytes(prefix);
    const key = bytes(`${prefix}/${BigInt(lease).toString(16)}`);
    const known = this.#leaders.get(lease) ?? { name, key, lease };
    const leader = choices.weighted<Message | undefined>(
      [12, () => known],
      [2, () => ({ ...known, rev: kv.someRevision() })],
      [1, () => ({ ...known, lease: choices.pick(leaseIds) })],
      [1, () => ({ ...known, key: kv.key() })],
      [1, () => undefined],
    );
    return choices.weighted<Request>(
      [3, () => ["Lock", { name, lease }]],
      [2, () => ["Unlock", { key: choices.chance(80) ? key : kv.key() }]],
      [4, () => ["Campaign", { name, lease, value: kv.value() }]],
      [3, () => ["Proclaim", { leader, value: kv.value() }]],
      [3, () => ["Leader", { name }]],
      [2, () => ["Resign", { leader }]],
    );
  }

  #maintenance(): Request {
    return this.#choices.weighted<Request>(
      [2, () => ["Status", {}]],
      [2, () => ["MemberList", { linearizable: this.#choices.flag(50) }]],
      [4, () => ["HashKV", { revision: this.#choices.maybe(60, () => this.#kv.someRevision()) }]],
      [1, () => ["Hash", {}]],
      [1, () => ["Defragment", {}]],
    );
  }

  #alarm(): Request {
    const [choices, kv] = [this.#choices, this.#kv];
    const raised = choices.chance(60) ? this.#alarms.shift() : undefined;
    if (raised !== undefined) return ["Alarm", { ...raised, action: 2 }];
    const memberID = choices.pick(["0", "1", "18446744073709551615"]);
    return [
      "Alarm",
      {
        action: choices.chance(80) ? choices.below(3) : kv.choice(3),
        memberID,
        alarm: choices.chance(60) ? 1 : kv.choice(3),
      },
    ];
  }
}
