import { expect, test } from "vitest";
import { emptyProject, inProject } from "../../../scripts/manual/project.ts";
import { testProcesses } from "../../../scripts/processes/of-test.ts";

const program = `
  const { defaultStore, explain, schedule } = require("quorate");
  const marks = ["class ReplicaLoop ", "class Wal ", "class Instance ", "class TypedMachine "];
  schedule("0 3 * * *", "report", () => {});
  defaultStore({ onError() {} }).then(async (store) => {
    await store.withLock("a", () => store.put("a", 1));
    explain(store.replica.status());
    const code = Object.keys(require.cache).map((path) => fs.readFileSync(path)).join();
    const isLoaded = (mark) => code.includes(mark) || code.includes(mark.slice(6) + "= class ");
    console.log("loaded: " + marks.filter(isLoaded).map((mark) => mark.slice(6, -1)) + ".");
  });`;

test.for([
  ["1", ""],
  ["0", "ReplicaLoop,Wal,Instance,TypedMachine"],
])(
  "with QUORATE_THREAD=%s, the application's thread loads of a member only [%s]",
  async ([QUORATE_THREAD = "", loaded]) => {
    const processes = testProcesses();
    const options = inProject(emptyProject(processes), {
      QUORATE_DISCOVER: "local",
      QUORATE_THREAD,
    });
    const child = processes.node(["--input-type=commonjs", "--eval", program], options);
    expect(await child.printed(/loaded: (.*)\./)).toBe(loaded);
  },
);
