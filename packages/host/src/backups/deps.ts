import type { NodeId } from "@quorate/core";
import type { Random, Replica } from "@quorate/runtime";
import type { GroupPlace } from "../api/groups.ts";
import type { Links } from "../api/links.ts";
import type { Requests } from "../api/ports.ts";
import type { CallDeps } from "../catalog/call.ts";
import type { Copies } from "../copies/copies.ts";

/** What saves and restores work with. */
export interface BackupDeps extends CallDeps {
  readonly id: NodeId;
  readonly random: Random;
  readonly links: Requests & Pick<Links, "onLinkEnded">;
  readonly copies: Pick<Copies, "find">;
  /** Returns the copy here if it votes, and throws `unavailable` otherwise. */
  votingCopyOf(place: GroupPlace): Replica<unknown, unknown>;
  /** Whether the option `groups` gives a state machine for `name`. May throw. */
  canRun(name: string, isShards: boolean): boolean;
}

/** How long a save or a restore may take by default, in milliseconds. */
export const transferMsDefault = 3_600_000;
