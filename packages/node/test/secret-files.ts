import { rename, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { testProcesses } from "../../../scripts/processes/of-test.ts";
import type { Certified } from "./certificates.ts";

/** A directory for the secrets of one test, removed at its end. */
export class SecretFiles {
  readonly #directory: string;

  private constructor(directory: string) {
    this.#directory = directory;
  }

  static async create(): Promise<SecretFiles> {
    return new SecretFiles(testProcesses().directory());
  }

  path(name: string): string {
    return join(this.#directory, name);
  }

  /** Writes `content`, and says where. Whoever watches the file never finds it half written. */
  async write(name: string, content: string | Uint8Array): Promise<string> {
    await writeFile(this.path(`${name}.new`), content);
    await rename(this.path(`${name}.new`), this.path(name));
    return this.path(name);
  }

  /** Writes a certificate and its key, and says where. */
  async writeCertified(name: string, { cert, key }: Certified): Promise<Certified> {
    return {
      key: await this.write(`${name}.key`, key),
      cert: await this.write(`${name}.pem`, cert),
    };
  }
}
