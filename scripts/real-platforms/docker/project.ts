import assert from "node:assert/strict";
import { cpSync } from "node:fs";
import { join, resolve } from "node:path";
import { outputOf } from "../../child.ts";
import { fetchFresh } from "../../processes/fetch.ts";
import type { ProcessGroup } from "../../processes/group.ts";
import { until } from "../until.ts";

/** What a container has left behind. */
export interface Stopped {
  readonly log: string;
  /** Whether Docker had to kill it, since its grace period was over. */
  readonly wasKilled: boolean;
}

/** A copy of the tutorial's folder, and the containers of this Docker, of which none is older than the copy. */
export class Project {
  readonly folder: string;
  readonly #processes: ProcessGroup;

  constructor(processes: ProcessGroup, name: string) {
    this.folder = resolve(name);
    this.#processes = processes;
    cpSync("shop", this.folder, { recursive: true, verbatimSymlinks: true });
  }

  /** Copies the file at `path` into the folder, under `name`. */
  add(path: string, name: string): void {
    cpSync(path, join(this.folder, name));
  }

  /** Runs commands in a shell, and resolves with their output. Rejects if one of them fails. */
  type(commands: string, folder: string = this.folder): Promise<string> {
    return outputOf("sh", ["-ec", commands], { folder });
  }

  /** Waits until `count` containers run, and the shop answers in each. Resolves with their ids. */
  ready(count: number): Promise<readonly string[]> {
    return until(`the shop answers in ${count} containers`, async () => {
      const ids = await this.#ids();
      for (const id of ids) await (await fetchFresh(await this.#urlOf(id))).text();
      return ids.length === count && ids;
    });
  }

  /** Places an order in each container, and expects numbers that follow `last`. Resolves with the last one. */
  async expectOrdersAfter(last: number): Promise<number> {
    const ids = await this.#ids();
    for (const [offset, id] of ids.entries()) {
      const number = last + offset + 1;
      const url = `${await this.#urlOf(id)}/orders/customer-${number}`;
      assert.equal(await (await fetchFresh(url, { method: "POST" })).text(), `order ${number}\n`);
    }
    return last + ids.length;
  }

  /** Runs commands that stop all running containers, and perhaps remove them. */
  async stopBy(commands: string): Promise<readonly Stopped[]> {
    const ids = await this.#ids();
    const logs = ids.map((id) => this.#processes.start("docker", ["logs", "--follow", id]));
    for (const log of logs) await log.printed(/listening on port/);
    const since = Date.now() / 1000;
    await this.type(commands);
    const events = `docker events --since ${since} --until ${Date.now() / 1000} --filter event=die`;
    const ends = await this.type(`${events} --format '{{.ID}} {{.Actor.Attributes.exitCode}}'`);
    await Promise.all(logs.map(({ exited }) => exited));
    return ids.map((id, offset) => {
      assert.ok(ends.includes(id), `the container ${id} has not stopped`);
      return { log: logs[offset]?.output ?? "", wasKilled: ends.includes(`${id} 137\n`) };
    });
  }

  /** What all containers have printed. One that a failed build has left behind has no log. */
  log(): Promise<string> {
    return this.type(
      `for id in $(docker ps --all --quiet); do echo "$id:"; docker logs $id || true; done`,
    );
  }

  /** Removes all containers and their volumes. */
  async clear(): Promise<void> {
    await this.type(
      "docker ps --all --quiet | xargs --no-run-if-empty docker rm --force --volumes",
    );
  }

  async #ids(): Promise<readonly string[]> {
    return (await this.type("docker ps --quiet --no-trunc")).match(/\w+/g) ?? [];
  }

  async #urlOf(id: string): Promise<string> {
    const format = "{{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}}";
    return `http://${(await this.type(`docker inspect --format '${format}' ${id}`)).trim()}:3000`;
  }
}
