import { closeSync, openSync, writeSync } from "node:fs";
import type { RaftOptions } from "@quorate/core";
import { JsonTrace, type Observer, TlaTrace } from "@quorate/sim";
import { onFile } from "./on-file.ts";

/** Where to write traces. */
export interface TracePaths {
  /** For one line of JSON per event. */
  readonly trace?: string | undefined;
  /** For a trace that TLC can check. */
  readonly tla?: string | undefined;
}

/** The trace files of a run. */
export class TraceFiles {
  readonly #trace: LineFile | undefined;
  readonly #tla: LineFile | undefined;
  #tlaTrace: TlaTrace | undefined;

  /** Creates the files. Throws a usage error if that fails. */
  constructor({ trace, tla }: TracePaths) {
    this.#trace = trace === undefined ? undefined : new LineFile(trace);
    this.#tla = tla === undefined ? undefined : new LineFile(tla);
  }

  /** Options that the run needs for its traces. */
  get raft(): RaftOptions {
    return this.#tla === undefined ? {} : { preVote: false };
  }

  /** The observers that write the files, for a run whose nodes have these options. */
  observers(raft: RaftOptions): readonly Observer[] {
    const observers: Observer[] = [];
    const trace = this.#trace;
    if (trace !== undefined) observers.push(new JsonTrace((line) => trace.write(line)));
    const tla = this.#tla;
    if (tla !== undefined) {
      this.#tlaTrace = new TlaTrace({ raft, write: (line) => tla.write(line) });
      observers.push(this.#tlaTrace);
    }
    return observers;
  }

  /** Completes the files, however the run ended. */
  close(): void {
    this.#tlaTrace?.finish();
    this.#tla?.close();
    this.#trace?.close();
  }
}

/** How many bytes to collect before writing them. */
const bufferBytes = 1 << 20;

/** A text file that is written line by line, synchronously, since a run never returns to the event loop. */
class LineFile {
  readonly #path: string;
  readonly #file: number;
  #lines: string[] = [];
  #length = 0;

  /** Throws a usage error if the file cannot be created. */
  constructor(path: string) {
    this.#path = path;
    this.#file = onFile(path, () => openSync(path, "w"));
  }

  write(line: string): void {
    this.#lines.push(line, "\n");
    this.#length += line.length + 1;
    if (this.#length > bufferBytes) this.#flush();
  }

  close(): void {
    this.#flush();
    closeSync(this.#file);
  }

  #flush(): void {
    const bytes = Buffer.from(this.#lines.join(""));
    this.#lines = [];
    this.#length = 0;
    for (let offset = 0; offset < bytes.length;) {
      offset += onFile(this.#path, () => writeSync(this.#file, bytes, offset));
    }
  }
}
