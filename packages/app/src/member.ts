import { beforeClose } from "@quorate/coordinate";
import { ignoreError, RaftError } from "@quorate/core";
import { findHolder, type Warn } from "@quorate/node";
import { reworded } from "@quorate/runtime";
import { loggedMembers } from "./start/logged-members.ts";
import { emptyStartWarning } from "./empty-start.ts";
import type { MemberConfig } from "./environment.ts";
import { type MemberStore, openMemberStore } from "./open-store.ts";
import { SoleMember } from "./sole-member.ts";
import { misconfigured, type ProcessEnvironment } from "./variables.ts";

/**
 * Opens the member that the environment describes, unless it would run every job beside other instances:
 * then it rejects with `invalid_options`, or later closes the store. Otherwise rejects as `openStore` does.
 */
export async function openMember(
  here: ProcessEnvironment,
  config: MemberConfig,
  warn: Warn,
): Promise<MemberStore> {
  const { options, isFounderAmongOthers } = config;
  const sole = SoleMember.of(here, config);
  // Whoever has the directory is no other group, but the process that this one may replace.
  if (sole !== undefined && (await findHolder(options.dataDir).catch(ignoreError)) === undefined) {
    const problem = await sole.problem(false);
    if (problem !== undefined) throw problem;
  }
  const warning = await emptyStartWarning(here, options);
  const onError: Warn = (error, job) => warn(job === undefined ? explained(error) : error, job);
  const store = await openMemberStore({ ...options, onError }, true);
  try {
    if (isFounderAmongOthers) await checkAmongOthers(store, options.dataDir);
    if (sole !== undefined) await keepSole(store, sole, warn);
  } catch (error) {
    await store.close();
    throw error;
  }
  if (warning !== undefined) warn(warning);
  return store;
}

/** A replica knows nothing of variables or deploys. */
function explained(error: unknown): unknown {
  if (!(error instanceof RaftError) || error.code !== "wrong_identity") return error;
  const remedy =
    "All members need the same QUORATE_CLUSTER, and a QUORATE_DATA_DIR that outlasts a deploy; " +
    "a new id belongs in QUORATE_JOIN.";
  return reworded(error, `${error.reason} ${remedy}`);
}

/** A group of one would go on alone, beside a new group of the others. */
async function checkAmongOthers({ replica }: MemberStore, dataDir: string): Promise<void> {
  if (replica.members.list().members.length !== 1) return;
  if ((await loggedMembers(replica)).length !== 1) return;
  throw misconfigured(
    `${dataDir} belongs to a group of one, but QUORATE_CLUSTER has more: stop all instances and ` +
      "delete their data to start with an empty store, or list the new ids in QUORATE_JOIN and add " +
      "them as members",
  );
}

/** Of two instances that start together, only the one that listens later is sure to find the other. */
async function keepSole(store: MemberStore, sole: SoleMember, warn: Warn): Promise<void> {
  const problem = await sole.problem(true);
  if (problem !== undefined) throw problem;
  const closing = new AbortController();
  beforeClose(store.raw, () => closing.abort());
  const watch = async (): Promise<void> => {
    const later = await sole.laterProblem(closing.signal);
    if (later === undefined) return;
    warn(
      new RaftError(
        later.code,
        `the store is closed, and no job runs here, because ${later.reason}`,
      ),
    );
    await store.close();
  };
  watch().catch(warn);
}
