import { nameFailure } from "../../scenarios/shrink.ts";
import { AppDefect } from "../checkers/one-log.ts";
import { WholeLivenessFailure } from "./liveness.ts";

/** Names a failure, to recognize another run that fails in the same way. */
export function nameWholeFailure(error: Error): string {
  if (error instanceof WholeLivenessFailure) return `liveness ${error.stall}`;
  if (error instanceof AppDefect) return "app";
  return nameFailure(error);
}
