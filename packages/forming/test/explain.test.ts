import {
  explain,
  explainGroup,
  type GroupFinding,
  nextLoss,
  type ReplicaStatus,
  type StateMachine,
} from "@quorate/runtime";
import { expect, test } from "vitest";
import { longTest } from "../../../scripts/suite/effort.ts";
import { Instances, type Started } from "./instances.ts";
import { replicaOf, World } from "./world.ts";

type Process = Started<undefined, undefined>;

const stateMachine: StateMachine<undefined, undefined> = {
  apply: (entries) => entries.map(() => new Uint8Array(0)),
  query: () => undefined,
  snapshots: { kind: "memory", save: () => [], restore: async () => {} },
};

/** Instances that are asked what is wrong at every step of time. */
class Watched extends Instances {
  readonly running = new Set<Process>();
  /** The codes of all that any of them has found, and the texts of what was more than information. */
  readonly codes = new Set<string>();
  readonly alarms = new Set<string>();

  get statuses(): ReplicaStatus[] {
    const all = [...this.running].flatMap(({ replica }) => replica?.status() ?? []);
    return all.filter(({ state }) => state === "running");
  }

  get findings(): readonly GroupFinding[] {
    return explainGroup(
      this.statuses.map((status) => {
        return { kind: "reached", endpoint: "", status: { ...status, findings: explain(status) } };
      }),
    );
  }

  get summary(): string[] {
    return this.findings.map(({ severity, code }) => `${severity} ${code}`);
  }

  /** Starts one instance for each letter, which is its zone. */
  async join(zones: string): Promise<Process[]> {
    const all = zones.split("").map((zone) => this.spawn({ stateMachine, zone }));
    for (const one of all) this.running.add(one);
    await this.done(Promise.all(all.map(({ instance }) => instance.joined)));
    return all;
  }

  async leave(all: readonly Process[]): Promise<void> {
    await this.stop(...all.map(({ pid }) => pid));
    for (const one of all) this.running.delete(one);
  }

  killAll(all: readonly Process[]): void {
    for (const one of all) if (this.running.delete(one)) this.kill(one.pid);
  }

  finds(summary: string): Promise<void> {
    return this.until(() => this.summary.includes(summary), 250);
  }

  override until(condition: () => boolean, stepMs?: number): Promise<void> {
    return super.until(() => {
      for (const { code, severity, message } of [
        ...this.findings,
        ...this.statuses.flatMap(explain),
      ]) {
        this.codes.add(code);
        if (severity !== "info") this.alarms.add(`${code}: ${message}`);
      }
      return condition();
    }, stepMs);
  }
}

longTest(
  "deploys cause no warning, also when learners that never met replace all voters",
  async () => {
    const world = new Watched();
    const first = await world.join("abc");
    const second = await world.join("abc");
    const endMs = world.clock.now() + 16_000;
    await world.until(() => world.clock.now() > endMs, 250);
    expect(world.findings).toEqual([]);
    const learner = second[0]?.replica?.status();
    expect([learner?.peers, learner?.links].map((all) => all?.map(({ id }) => id))).toEqual([
      [1, 2, 3],
      [1, 2, 3],
    ]);
    await world.leave(first);
    // The new leader has not heard from everybody yet.
    const zones = world.statuses.flatMap(({ forming }) => forming?.instances ?? []);
    expect(zones.filter(({ zone }) => zone === "")).toEqual([]);
    for (const old of second) {
      await world.leave([old]);
      await world.join(
        old.replica?.status().forming?.instances.find(({ id }) => id === old.replica?.id)?.zone ??
          "",
      );
    }
    await world.until(() => world.findings.length === 0, 250);
    expect([...world.alarms]).toEqual([]);
    expect([...world.codes]).toEqual(
      expect.arrayContaining(["instance_leaving", "no_spare_voter"]),
    );
    expect(world.statuses.map((status) => nextLoss(status)?.spareCount)).toEqual([1, 1, 1]);
  },
);

longTest("a zone, then a voter, then the majority is what the next loss costs", async () => {
  const world = new Watched();
  const all = await world.join("aab");
  await world.finds("info voters_not_spread");
  expect(world.findings).toMatchObject([
    { message: expect.stringContaining('the zone "a"') as unknown, remedy: "Use a third zone." },
  ]);

  world.killAll(all.slice(0, 1));
  await world.finds("info instance_silent");
  expect(world.summary).toEqual(["info instance_silent", "info no_spare_voter"]);
  await world.finds("warning no_spare_voter");
  expect(world.findings[0]?.remedy).toBe("Start another instance.");

  world.killAll(all.slice(1, 2));
  await world.finds("error instance_stranded");
  expect(world.summary).toEqual(["error no_majority", "error instance_stranded"]);
  expect(world.findings[1]?.remedy).toMatch(
    /^It does not continue by itself, because it has no backup target\..*npx --no-install quorate continue/,
  );
  expect(JSON.stringify(world.findings)).not.toMatch(/--join|quorate member|replace/);
});

test("voters that all leave before a newcomer has caught up are warned of", async () => {
  const world = new Watched();
  await world.join("aaaa");
  await world.until(
    () => world.statuses.every(({ forming }) => forming?.instances.length === 4),
    250,
  );
  const changed = world.statuses.map((status) => {
    const instances = (status.forming?.instances ?? []).map((one) => {
      const isLeaving = status.voters.includes(one.id);
      return { ...one, isLeaving, health: isLeaving ? ("healthy" as const) : ("behind" as const) };
    });
    return explain({ ...status, forming: status.forming && { ...status.forming, instances } });
  });
  expect(changed[0]).toMatchObject([{ code: "instance_leaving", severity: "warning" }]);
});

longTest("two groups that meet say so, although their ids are the same", async () => {
  const world = new Watched();
  const sides = [1, 2].map((side) => [1, 2, 3].map((place) => `host-${3 * side - 3 + place}:7001`));
  world.discover = (asker) => sides.find((side) => side.includes(asker)) ?? [];
  const all = await world.join("aaaaaa");
  const [apart] = world.findings;
  expect(apart?.message).toMatch(/2 groups .*: nodes 1, 2, 3 to \w{8}; nodes 1, 2, 3 to \w{8}\.$/);
  expect(apart?.remedy).toContain("one joins the other");

  world.discover = () => sides.flat();
  await world.until(
    () => world.statuses.every(({ confState }) => confState.learners.length === 3),
    50,
  );
  expect([...world.alarms].join("\n")).toMatch(/^different_groups: Node \d belongs to the group/m);
  await world.until(() => world.findings.length === 0, 250);
  const yielded = all.map(({ instance }) => instance.status().eventCounts.yielded);
  expect(yielded.toSorted((a, b) => a - b)).toEqual([0, 0, 0, 1, 1, 1]);
});

test("every member knows the name of an instance that has fallen silent", async () => {
  const world = new World();
  const voters = await world.joined(3);
  const [learner] = await world.joined(1, { processName: "vm:789" });
  await world.run(1000);
  world.kill(learner?.pid ?? expect.unreachable());
  const said = (): string[] =>
    voters
      .flatMap((one) => explain(replicaOf(one).status()))
      .flatMap(({ code, message }) => (code === "instance_silent" ? message : []));
  await world.until(() => said().length === 3, 50);
  for (const message of said()) expect(message).toContain("does not hear from vm:789 (node 4).");
});
