import { exactlyOnce } from "@quorate/runtime";
import { expect, test } from "vitest";
import { Database, damage } from "../../runtime/test/database.ts";
import { Cluster, found } from "./cluster.ts";

type Place = "a query" | "opening its folder" | "its start";

test.each<Place>(["a query", "opening its folder", "its start"])(
  "a host replaces a copy whose state machine meets damage in %s",
  async (place) => {
    const cluster = await Cluster.start(3);
    const databases: Database[] = [];
    const isSpoiled = (isNew: boolean, where: Place): boolean => !isNew && place === where;
    const groups = () => ({
      create: true,
      stateMachine: (_: number, { isNew }: { readonly isNew: boolean }) => ({
        newStateMachine: () => exactlyOnce(new Database()),
        openIn: async () => {
          if (isSpoiled(isNew, "opening its folder")) throw damage();
          const database = new Database();
          const reject = () => Promise.reject(damage());
          if (isSpoiled(isNew, "a query")) Object.assign(database, { query: reject });
          if (isSpoiled(isNew, "its start")) {
            Object.assign(database.snapshots, { appliedIndex: reject });
          }
          databases.push(database);
          return exactlyOnce(database);
        },
      }),
    });
    const replica = await cluster.onAll((host) => host.replica("orders", groups()));
    await cluster.done(replica.propose("precious"));
    await cluster.run(2000);
    const before = found(cluster.directoriesOf(3)[0]);
    const host = await cluster.start(3, { groups });
    const own = await cluster.done(host.replica("orders", groups()));
    expect((await cluster.done(own.read(null))).answer).toEqual(["precious"]);

    await cluster.until(() => !cluster.directoriesOf(3).includes(before));
    await cluster.until(() => host.status().groups[0]?.state === "running");
    await cluster.until(() => databases.at(-1)?.contents.commands.length === 1);
    const warnings = cluster.errors.filter((error) => error.startsWith("3 corrupt"));
    expect(warnings.join()).toContain("the database is damaged. A majority of the group runs");
    expect(cluster.errors.join()).not.toContain("replace this");
  },
);
