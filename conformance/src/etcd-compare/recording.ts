import { readFile, writeFile } from "node:fs/promises";
import { isDeepStrictEqual } from "node:util";
import { brotliCompressSync, brotliDecompressSync } from "node:zlib";
import type { PeerProgram } from "@quorate/bench/peer-builds";
import { describe, type Transcript } from "./episode.ts";
import { knownAs } from "./known.ts";
import { Side } from "./side.ts";

const file = new URL("../../test/etcd-answers.json.br", import.meta.url);

/**
 * The episodes that are recorded. Between them, they have every subject and groups of both sizes, and none
 * has a known difference after which the stores differ.
 */
export const recordedSeeds: readonly number[] = [18, 23, 34];

/** Replaces the recording. It has the requests too, so it outlasts changes of what seeds stand for. */
export async function saveRecording(transcripts: readonly Transcript[]): Promise<void> {
  const bare = transcripts.map(({ seed, setting, steps }) => ({ seed, setting, steps }));
  await writeFile(file, brotliCompressSync(JSON.stringify(bare)));
}

/** What `saveRecording` was given. */
export async function loadRecording(): Promise<readonly Transcript[]> {
  const transcripts: unknown = JSON.parse(brotliDecompressSync(await readFile(file)).toString());
  if (!isRecording(transcripts)) {
    throw new Error("Record again: node conformance/src/etcd-compare/main.ts --record");
  }
  return transcripts;
}

function isRecording(value: unknown): value is readonly Transcript[] {
  return (
    Array.isArray(value) && value.every((each: object) => "setting" in each && "steps" in each)
  );
}

/** Sends the steps to a fresh group, and describes the first difference that is not known, if any. */
export async function replay(
  { setting, steps }: Transcript,
  program: PeerProgram,
): Promise<string | undefined> {
  const side = await Side.start(program, setting.size, setting.flags);
  try {
    for (const [index, [step, etcd]] of steps.entries()) {
      const difference = { step, etcd, quorate: await side.perform(step) };
      if (isDeepStrictEqual(etcd, difference.quorate) || knownAs(difference)?.diverges === false) {
        continue;
      }
      return `step ${index + 1}\n${describe(difference)}`;
    }
    return undefined;
  } finally {
    await side.stop();
  }
}
