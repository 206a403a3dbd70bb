/** The rooms of each package, by the name of its folder. */
export type FloorPlan = Readonly<Record<string, readonly string[]>>;

/**
 * The rooms of each package that has outgrown one folder, from the ground up. A room is a folder below
 * `src/` without the folders inside it, or a single file directly in `src/`. It imports only from rooms
 * above it. docs/ARCHITECTURE.md says what each one is for.
 */
export const floorPlan: FloorPlan = {
  wal: ["files/", "segments/", "snapshots/", "log/", "repair/", "testing/"],
  runtime: [
    "api/",
    "options/",
    "time/",
    "flight/",
    "network/",
    "state/",
    "snapshots/",
    "calls/",
    "members/",
    "disk/",
    "leadership/",
    "sessions/",
    "observe/",
    "digests/",
    "explain/",
    "start/",
    "loop/",
    "testing/",
  ],
  store: ["model/", "values/", "drafts/", "typed/", "front/"],
  sim: [
    "engine/",
    "jury/",
    "judges/",
    "conduct/",
    "plan/",
    "stage/",
    "world/",
    "scenarios/",
    "traces/",
    "tla/",
    "explore/",
    "history/",
    "whole/plan/",
    "whole/ports/",
    "whole/apps/",
    "whole/judges/",
    "whole/decisions/",
    "whole/hosts/",
    "whole/world/",
    "whole/faults/",
    "whole/checks/",
    "whole/",
  ],
  node: [
    "system/",
    "addresses/",
    "tls/",
    "network/",
    "disk/",
    "tracing/",
    "replica/",
    "recovery/",
    "store/",
  ],
  server: [
    "version.ts",
    "api/",
    "store/",
    "client/",
    "http/door/",
    "http/",
    "metrics/",
    "cli/shell/",
    "cli/logging/",
    "cli/group/",
    "cli/storage/",
    "cli/flight/",
    "cli/serve/",
    "cli/local/",
    "sim/",
    "cli/sim/",
    "cli/",
  ],
};

/** The files directly in `src/` that other packages import. They may import from every room. */
export const entryFiles: readonly string[] = ["index.ts", "clients.ts", "testing.ts"];
